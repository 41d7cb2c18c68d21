# steppe chaos run scenario.hcl                    passes, because it has no fault
# steppe chaos search -report out/ scenario.hcl    finds a fault under which it fails
#
# It requires redis-server and redis-cli 7 or later.
name     = "Redis with Sentinel keeps every order"
duration = "3s"

cluster {
  nats_nodes = 0
}

job {
  file = "redis.nomad.hcl"
}

# Each region writes to its own server, and replicas refuse.
workload "orders" {
  model   = "set"
  service = "redis"
  client  = "node client.mjs"
}

workload "primary" {
  model   = "exclusive"
  service = "redis"
  read    = "redis-cli -e -u redis://$STEPPE_ADDR role | grep -qx master"
}
