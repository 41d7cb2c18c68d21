# See docs/testing/databases.md. The setup makes the first node the primary. A search is slow to find the fault, because some
# of its partitions last only 10 s, which is MongoDB's election timeout.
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
