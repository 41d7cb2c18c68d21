duration = "12s"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "zookeeper.nomad.hcl"
}

workload "nodes" {
  model   = "set"
  service = "zookeeper"
  client  = "python3 client.py"
}

# The restart begins a new epoch.
step {
  at  = "1s"
  do  = "crash job:zookeeper"
  for = "1s"
}

# The crash can come between a write and its sync. ZooKeeper serves that write after the restart, but never syncs it.
step {
  at = "1s"
  do = "sync us"
}

step {
  at     = "8s"
  settle = true
  do     = "power-loss job:zookeeper"
  for    = "1s"
}
