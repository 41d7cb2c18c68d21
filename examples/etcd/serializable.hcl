# steppe chaos run -report out/ serializable.hcl
#
# It fails: a member answers serializable reads by itself, even while it is cut off from the others.
# It requires etcd 3.4 or later, and Linux with user namespaces.
name     = "etcd's serializable reads are never stale"
duration = "14s"

cluster {
  nats_nodes = 0
}

job {
  file = "etcd.nomad.hcl"
}

workload "owner" {
  model   = "register"
  service = "etcd"
  client  = "node client.mjs serializable"
  cas     = true

  # A write to the cut-off member hangs, and its client reads nothing meanwhile.
  timeout = "1s"
  clients = 2
}

step {
  at  = "1s"
  do  = "partition eu"
  for = "12s"
}
