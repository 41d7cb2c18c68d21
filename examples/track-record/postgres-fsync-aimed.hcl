# Not a row of the track record, because its steps are aimed at the bug. See docs/testing/databases.md.
# It loses commits on PostgreSQL 10.6, and passes on 11.3.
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
  setup   = "psql -X postgres://postgres@$STEPPE_ADDR -c 'create table orders (id text)'"
  client  = "node ../postgres/client.mjs orders"
  rate    = 100
}

# The first table that a user creates is in the file 16384.
step {
  at  = "3s"
  do  = "fail-disk job:postgres -files 16384 -count 1"
  for = "2s"
}

step {
  name    = "checkpoint"
  at      = "4s"
  service = "postgres"
  command = "psql -X postgres://postgres@$STEPPE_ADDR -c checkpoint || true"
}

step {
  name    = "checkpoint"
  at      = "8s"
  service = "postgres"
  command = "psql -X postgres://postgres@$STEPPE_ADDR -c checkpoint || true"
}

step {
  at  = "9s"
  do  = "power-loss job:postgres"
  for = "1s"
}
