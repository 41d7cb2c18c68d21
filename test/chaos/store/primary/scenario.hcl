# steppe chaos search -var variant=buffered-ack scenario.hcl
#
# ../variants.ts lists the variants. Every setting of the workloads is the default, because the defaults are under test.
name = "The test store's primary keeps its promises"

cluster {
  regions    = ["eu"]
  clients    = 2
  nats_nodes = 0
}

job {
  file = "store.nomad.hcl"
}

workload "set" {
  model   = "set"
  service = "store"
  client  = "exec ../../../../node_modules/.bin/node ../client.ts set"
}

workload "register" {
  model   = "register"
  service = "store"
  client  = "exec ../../../../node_modules/.bin/node ../client.ts register"
}

workload "lists" {
  model     = "list-append"
  isolation = "serializable"
  service   = "store"
  client    = "exec ../../../../node_modules/.bin/node ../client.ts list-append"
}
