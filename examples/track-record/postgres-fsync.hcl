# See docs/testing/databases.md.
name = "PostgreSQL keeps every commit"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "../postgres/single.nomad.hcl"
}

workload "data" {
  model   = "set"
  service = "postgres"
  client  = "node ../postgres/client.mjs lists"
}
