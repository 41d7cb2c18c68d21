# steppe chaos run -report out/ partition.hcl
#
# It fails: eu stays a primary while the others elect a new one, and its writes are dropped when it rejoins them.
# It requires redis-server and redis-cli 7 or later, and Linux with user namespaces.
name     = "Redis with Sentinel keeps every order when its primary is cut off"
duration = "14s"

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

  recovery_timeout = "20s"
}

workload "primary" {
  model   = "exclusive"
  service = "redis"
  read    = "redis-cli -e -u redis://$STEPPE_ADDR role | grep -qx master"
}

step {
  at  = "1s"
  do  = "partition eu"
  for = "12s"
}
