# steppe chaos run -report out/ isolation.hcl                        passes: repeatable read is snapshot isolation
# steppe chaos check -isolation serializable out/history.jsonl       fails: it is not serializable
#
# For another level, change both `isolation` and the argument of transaction.sh.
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
  clients   = 5
  rate      = 10

  transaction   = "sh transaction.sh 'repeatable read'"
  failure_codes = [9]
}
