# steppe chaos run -report out/ scenario.hcl             fails: the promoted standby lacks acknowledged orders
# steppe chaos run -var synchronous=true scenario.hcl    passes
#
# It requires PostgreSQL 15 or later, and Linux with user namespaces.
name     = "PostgreSQL keeps every order when its standby is promoted"
duration = "10s"

cluster {
  regions    = ["us", "eu"]
  nats_nodes = 0
}

job {
  file = "postgres.nomad.hcl"
}

# Each region writes to its own server, and the standby refuses.
workload "orders" {
  model   = "set"
  service = "postgres"
  client  = "node client.mjs orders"

  recovery_timeout = "15s"
}

step {
  at  = "2s"
  do  = "partition eu"
  for = "5s"
}

# The old primary is shut off before the promotion, so that there are never two. It returns as a standby.
step {
  at  = "5s"
  do  = "crash eu"
  for = "3s"
}

step {
  name    = "promote us"
  at      = "6s"
  service = "postgres"
  from    = "us"
  command = "psql -X postgres://postgres@$STEPPE_ADDR -c 'select pg_promote()'"
}
