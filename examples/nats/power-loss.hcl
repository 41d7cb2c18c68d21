# steppe chaos run -report out/ power-loss.hcl                fails: acknowledged messages are gone
# steppe chaos run -var sync_interval=always power-loss.hcl   passes
#
# It requires nats-server 2.10 or later, and Linux with user namespaces and FUSE.
name     = "JetStream keeps every acknowledged message when the power fails"
duration = "8s"

cluster {
  nats_nodes = 0
}

job {
  file = "nats.nomad.hcl"
}

workload "orders" {
  model   = "set"
  service = "nats"
  setup   = "node client.mjs create-stream"
  client  = "node client.mjs"

  recovery_timeout = "20s"
}

step {
  at  = "3s"
  do  = "power-loss job:nats"
  for = "2s"
}
