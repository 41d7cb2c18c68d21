# steppe chaos run power-loss.hcl                                       passes
# steppe chaos run -var setting=fsync=off power-loss.hcl                fails: commits are gone
# steppe chaos run -var setting=synchronous_commit=off power-loss.hcl   fails: the last commits are gone
#
# It requires PostgreSQL 15 or later, and Linux with user namespaces and FUSE.
name     = "PostgreSQL keeps every commit when the power fails"
duration = "9s"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "single.nomad.hcl"
}

workload "orders" {
  model   = "set"
  service = "postgres"
  client  = "node client.mjs lists"

  recovery_timeout = "10s"
}

# With synchronous_commit=off, only the last 0.2 s or so are at risk. One power loss may come just after a sync.
step {
  at  = "2s"
  do  = "power-loss job:postgres"
  for = "1s"
}

step {
  at     = "5s"
  settle = true
  do     = "power-loss job:postgres"
  for    = "1s"
}
