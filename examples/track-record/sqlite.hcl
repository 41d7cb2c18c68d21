# See docs/testing/databases.md.
name = "SQLite keeps every commit"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "server.nomad.hcl"
  vars = {
    command = "exec python3 embedded.py sqlite"
  }
}

workload "data" {
  model   = "set"
  service = "db"
  client  = "python3 -B embedded_client.py"
}
