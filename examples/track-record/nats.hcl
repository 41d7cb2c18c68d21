# See docs/testing/databases.md.
name = "JetStream keeps every acknowledged message"

cluster {
  nats_nodes = 0
}

job {
  file = "../nats/nats.nomad.hcl"
}

workload "data" {
  model   = "set"
  service = "nats"
  setup   = "node ../nats/client.mjs create-stream"
  client  = "node ../nats/client.mjs"
}
