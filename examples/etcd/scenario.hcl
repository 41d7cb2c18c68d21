# steppe chaos search -for 10m -report out/ scenario.hcl
#
# It passes: etcd's default reads are linearizable. It requires etcd and etcdctl 3.4 or later.
name = "etcd is a linearizable register"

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
  read          = "etcdctl --endpoints $STEPPE_ADDR get owner --print-value-only"
  cas           = "sh cas.sh"
  failure_codes = [10]
}
