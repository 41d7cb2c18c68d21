# steppe chaos search -for 10m -report out/ scenario.hcl
#
# It passes: etcd's default reads are linearizable. It requires etcd 3.4 or later.
name = "etcd is a linearizable register"

cluster {
  nats_nodes = 0
}

job {
  file = "etcd.nomad.hcl"
}

workload "owner" {
  model   = "register"
  service = "etcd"
  client  = "node client.mjs"
  cas     = true
}
