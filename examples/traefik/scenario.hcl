# steppe chaos run scenario.hcl -report out/
#
# The schedule is paused while a check waits, so each step begins after the checks before it.
name     = "Traefik loses no request through a drain, a crash and their failbacks"
duration = "14s"

job {
  file = "../chaos/failover.nomad.hcl"
}

job {
  file = "gateway.nomad.hcl"
}

probe "through eu" {
  service  = "gateway/"
  region   = "eu"
  interval = "10ms"
}

probe "through us" {
  service  = "gateway/"
  region   = "us"
  interval = "10ms"
}

expect {
  min_availability = "100%"
}

# Traefik stays in eu, and sends its requests to another region until the shop is back.
step {
  at = "1s"
  do = "drain eu"
}

check {
  name    = "eu is empty"
  at      = "1s"
  within  = "60s"
  job     = "shop"
  region  = "eu"
  running = 0
  live    = true
}

step {
  at = "4s"
  do = "undrain eu"
}

check {
  name    = "us has handed back eu's instance"
  at      = "4s"
  within  = "60s"
  job     = "shop"
  region  = "us"
  running = 2
  live    = true
}

step {
  at = "7s"
  do = "crash ap"
}

check {
  name    = "us has taken over from ap"
  at      = "7s"
  within  = "60s"
  job     = "shop"
  region  = "us"
  running = 3
  live    = true
}

step {
  at = "10s"
  do = "restart ap"
}

check {
  name    = "us has handed back ap's instance"
  at      = "10s"
  within  = "60s"
  job     = "shop"
  region  = "us"
  running = 2
  live    = true
}
