# steppe chaos run failover.hcl -report out/
#
# The schedule is paused while a check waits, so each step begins after the checks before it.
name     = "The shop keeps six instances through a crash and a drain of eu"
duration = "10s"

job {
  file = "failover.nomad.hcl"
}

probe "shop" {
  service    = "shop/health"
  max_outage = "1s"
}

step {
  at = "3s"
  do = "crash eu"
}

# Failover: six processes are running again within steppe_failover_after plus 5 s.
check {
  at      = "3s"
  within  = "10s"
  job     = "shop"
  running = 6
  live    = true
}

step {
  at = "5s"
  do = "restart eu"
}

# Failback: eu runs its own two, and then the extra ones stop.
check {
  at      = "5s"
  within  = "30s"
  job     = "shop"
  region  = "eu"
  running = 2
  live    = true
}

check {
  at      = "5s"
  within  = "30s"
  job     = "shop"
  running = 6
  live    = true
}

step {
  at = "8s"
  do = "drain eu"
}

check {
  at      = "8s"
  within  = "30s"
  job     = "shop"
  region  = "eu"
  running = 0
  live    = true
}

check {
  at      = "8s"
  within  = "5s"
  job     = "shop"
  running = 6
  live    = true
}
