worker {
  enabled = true
}

nats {
  servers = ["nats://127.0.0.1:1"]
}
