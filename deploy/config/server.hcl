# Configuration shared by all servers. Settings for one container are in its STEPPE_LOCAL_CONFIG in compose.yaml.
data_dir  = "/data"
bind_addr = "0.0.0.0"
# No ACLs: this address is on the containers' own networks.
insecure = true
server {
  enabled        = true
  num_schedulers = 0
}
tls {
  rpc       = true
  ca_file   = "/certs/ca.pem"
  cert_file = "/certs/cert.pem"
  key_file  = "/certs/key.pem"
}
nats {
  tls {
    ca_file   = "/certs/ca.pem"
    cert_file = "/certs/cert.pem"
    key_file  = "/certs/key.pem"
  }
}
