# steppe chaos run -report out/ isolation.hcl                        passes: repeatable read is snapshot isolation
# steppe chaos check -isolation serializable out/history.jsonl       fails: it is not serializable
#
# For another level, change both `isolation` and the last argument of client.mjs.
# It requires PostgreSQL 15 or later, and Linux with user namespaces.
name     = "PostgreSQL's repeatable read is snapshot isolation"
duration = "15s"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "single.nomad.hcl"
}

workload "lists" {
  model     = "list-append"
  isolation = "snapshot"
  service   = "postgres"
  client    = "node client.mjs lists 'repeatable read'"
}
