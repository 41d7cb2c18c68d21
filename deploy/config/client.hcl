# Configuration shared by the node agents' containers.
data_dir  = "/data"
bind_addr = "0.0.0.0"
# No ACLs: this address is on the containers' own networks.
insecure = true
client {
  enabled = true
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
# Simulated tasks, which the chaos tests use as load.
plugin "mock_driver" {
  config {
    enabled = true
  }
}
tls {
  rpc       = true
  ca_file   = "/certs/ca.pem"
  cert_file = "/certs/cert.pem"
  key_file  = "/certs/key.pem"
}
