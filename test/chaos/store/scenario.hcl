# steppe chaos search -var variant=early-ack scenario.hcl
#
# variants.ts lists the variants. Every setting of the workloads is the default, because the defaults are under test.
name = "The test store keeps its promises"

cluster {
  nats_nodes = 0
}

job {
  file = "store.nomad.hcl"
}

workload "set" {
  model   = "set"
  service = "store"
  client  = "exec ../../../node_modules/.bin/node client.ts set"
}

workload "register" {
  model   = "register"
  service = "store"
  client  = "exec ../../../node_modules/.bin/node client.ts register"
  cas     = true
}

workload "leader" {
  model   = "exclusive"
  service = "store"
  client  = "exec ../../../node_modules/.bin/node client.ts exclusive"
}
