# steppe chaos run -report out/ docker.hcl
#
# partition.hcl with Redis and its client in containers. It requires only Docker.
name     = "Redis with Sentinel keeps every order when its primary is cut off"
duration = "14s"

cluster {
  nats_nodes  = 0
  docker      = true
  docker_jobs = true
}

job {
  file = "docker.nomad.hcl"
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
