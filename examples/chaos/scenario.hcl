# steppe chaos run scenario.hcl -report out/
name     = "The shop survives the loss of either region"
duration = "30s"

cluster {
  regions = ["us", "eu"]
}

job {
  file = "shop.nomad.hcl"
}

probe "shop" {
  service    = "shop/health"
  max_outage = "2s"
}

# This one goes down with eu, and has to come back with it.
probe "shop in eu" {
  service      = "shop/health"
  region       = "eu"
  max_recovery = "30s"
}

step {
  at  = "2s"
  do  = "crash eu"
  for = "10s"
}

check {
  at     = "5s"
  probe  = "shop in eu"
  passes = false
}

step {
  at     = "18s"
  do     = "freeze us"
  for    = "8s"
  settle = true
}

check {
  at      = "30s"
  within  = "30s"
  job     = "shop"
  running = 2
}

expect {
  max_unchecked_writes = 0
}
