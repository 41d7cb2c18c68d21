# See docs/testing/databases.md.
name = "MongoDB's transactions have snapshot isolation"

cluster {
  regions    = ["us"]
  clients    = 3
  nats_nodes = 0
}

job {
  file = "server.nomad.hcl"
  vars = {
    members = "3"
    command = "exec mongod --dbpath . --replSet db --bind_ip $NOMAD_IP_db --port $NOMAD_PORT_db --nounixsocket"
  }
}

workload "data" {
  model     = "list-append"
  isolation = "snapshot"
  service   = "db"
  setup     = "python3 -B mongodb_client.py setup"
  client    = "python3 -B mongodb_client.py"
}
