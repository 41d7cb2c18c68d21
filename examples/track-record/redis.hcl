# See docs/testing/databases.md.
name = "Redis with Sentinel keeps every acknowledged write"

cluster {
  nats_nodes = 0
}

job {
  file = "../redis/redis.nomad.hcl"
}

workload "data" {
  model   = "set"
  service = "redis"
  client  = "node ../redis/client.mjs"
}
