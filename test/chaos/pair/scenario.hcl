# steppe chaos search -kinds partition scenario.hcl     finds lost values
# steppe chaos search -var variant=correct scenario.hcl   finds nothing
#
# `bench search` also runs this with release 5872c5fc, so it has no newer option.
name = "A store of two members keeps every value"

cluster {
  regions    = ["us", "eu"]
  nats_nodes = 0
}

job {
  file = "pair.nomad.hcl"
}

workload "values" {
  model   = "set"
  service = "pair"
  client  = "exec ../../../node_modules/.bin/node client.ts"
}
