# steppe chaos run partition.hcl -report out/
#
# It passes, because us has a shop of its own. Add -var 'regions=["eu"]' to see the checkout fail without eu.
# It requires Linux with user namespaces, or -docker.
name     = "The checkout in us does not depend on eu"
duration = "20s"

cluster {
  regions = ["us", "eu"]
  latency = "40ms"
}

job {
  file = "shop.nomad.hcl"
}

job {
  file = "checkout.nomad.hcl"
}

probe "checkout" {
  service    = "checkout/"
  max_outage = "3s"
}

step {
  at  = "2s"
  do  = "degrade us eu -latency 100ms -jitter 20ms -loss 2%"
  for = "5s"
}

step {
  at  = "9s"
  do  = "partition eu"
  for = "6s"
}
