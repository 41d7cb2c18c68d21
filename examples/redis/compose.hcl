# steppe chaos run -report out/ compose.hcl
#
# partition.hcl for compose.yaml. It requires only Docker with Compose.
name     = "Redis with Sentinel keeps every order when its primary is cut off"
duration = "14s"

cluster {
  compose = "compose.yaml"
}

# Each region writes to its own server, and replicas refuse. Without -e, redis-cli would exit with 0 even then.
workload "orders" {
  model   = "set"
  service = "redis"
  image   = "redis:7"
  write   = "redis-cli -e -u redis://$STEPPE_ADDR sadd orders $STEPPE_VALUE"
  read    = "redis-cli -e -u redis://$STEPPE_ADDR smembers orders"

  recovery_timeout = "20s"
}

workload "primary" {
  model   = "exclusive"
  service = "redis"
  image   = "redis:7"
  read    = "redis-cli -e -u redis://$STEPPE_ADDR role | grep -qx master"
}

step {
  at  = "1s"
  do  = "partition eu"
  for = "12s"
}
