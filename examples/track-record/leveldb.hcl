# See docs/testing/databases.md. With ERRORS=unknown it passes, but only because the client then reports no error as a failure.
name = "LevelDB keeps the writes that succeed, and no others"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "server.nomad.hcl"
  vars = {
    command = "exec python3 embedded.py leveldb"
  }
}

workload "data" {
  model   = "set"
  service = "db"
  client  = "python3 -B embedded_client.py"
}
