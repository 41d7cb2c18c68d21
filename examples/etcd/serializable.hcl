# steppe chaos run -report out/ serializable.hcl
#
# It fails: a member answers serializable reads by itself, even while it is cut off from the others.
# It requires etcd and etcdctl 3.4 or later, and Linux with user namespaces.
name     = "etcd's serializable reads are never stale"
duration = "14s"

cluster {
  nats_nodes = 0
}

job {
  file = "etcd.nomad.hcl"
}

workload "owner" {
  model         = "register"
  service       = "etcd"
  write         = "etcdctl --endpoints $STEPPE_ADDR put owner $STEPPE_VALUE"
  read          = "etcdctl --endpoints $STEPPE_ADDR get owner --print-value-only --consistency s"
  cas           = "sh cas.sh"
  failure_codes = [10]

  # A write to the cut-off member hangs, and its client reads nothing meanwhile.
  timeout = "1s"
  clients = 2
  rate    = 2
}

step {
  at  = "1s"
  do  = "partition eu"
  for = "12s"
}
