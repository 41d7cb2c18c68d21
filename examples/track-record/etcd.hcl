# See docs/testing/databases.md.
name = "A single etcd member is a linearizable register"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "server.nomad.hcl"
  vars = {
    command = "exec etcd --listen-client-urls http://$NOMAD_ADDR_db --advertise-client-urls http://$NOMAD_ADDR_db"
  }
}

workload "data" {
  model   = "register"
  service = "db"
  client  = "node ../etcd/client.mjs"
  cas     = true
}
