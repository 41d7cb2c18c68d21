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

step {
  at     = "8s"
  settle = true
  do     = "power-loss job:zookeeper"
  for    = "1s"
}
