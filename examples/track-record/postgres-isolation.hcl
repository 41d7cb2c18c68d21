# See docs/testing/databases.md.
name = "PostgreSQL's serializable is serializable"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "../postgres/single.nomad.hcl"
}

workload "data" {
  model     = "list-append"
  isolation = "serializable"
  service   = "postgres"
  client    = "node ../postgres/client.mjs lists serializable"
}
