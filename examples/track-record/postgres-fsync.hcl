# See docs/testing/databases.md. A search does not find the bug, which needs a failed sync of a table in one checkpoint, and
# then a second checkpoint. Checkpoints are five minutes apart, and a random fault meets the log's sync first. PostgreSQL
# then exits, and may use up the job's restart attempts, which the search reports instead.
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
