# For the node agents of compose.yaml, which are root. User 1000 owns their keys.
plugin "raw_exec" {
  config {
    default_user     = "nobody"
    denied_host_uids = "0,1000"
  }
}
