# An etcd cluster with one member in each of three regions. The members find each other through "etcd-peer|all".
# Needs `etcd` (version 3.4 or later) on the nodes' PATH. It uses neither TLS nor authentication.
job "etcd" {
  multiregion {
    region "us" {}
    region "eu" {}
    region "ap" {}
  }

  update {
    min_healthy_time = "1s"
  }

  group "member" {
    network {
      # Dynamic, because the regions of a local cluster may share one address.
      port "peer" {}
      port "client" {}
    }

    # In the group and not in the task, so that a member is listed while it waits for its peers.
    service {
      name     = "etcd-peer"
      port     = "peer"
      provider = "nomad"
    }

    service {
      name     = "etcd"
      port     = "client"
      provider = "nomad"
    }

    # A new allocation would have neither this member's data nor its address. So restart in place, and wait for a lost node.
    restart {
      attempts = 3
      delay    = "1s"
    }

    reschedule {
      attempts  = 0
      unlimited = false
    }

    disconnect {
      lost_after = "1h"
      replace    = false
    }

    task "etcd" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["local/start.sh"]
      }

      env {
        ETCD_NAME                        = "${NOMAD_REGION}"
        ETCD_DATA_DIR                    = "${NOMAD_TASK_DIR}/data"
        ETCD_LISTEN_PEER_URLS            = "http://${NOMAD_ADDR_peer}"
        ETCD_INITIAL_ADVERTISE_PEER_URLS = "http://${NOMAD_ADDR_peer}"
        ETCD_LISTEN_CLIENT_URLS          = "http://${NOMAD_ADDR_client}"
        ETCD_ADVERTISE_CLIENT_URLS       = "http://${NOMAD_ADDR_client}"
      }

      # The task restarts when this text changes, as it does once all three members are listed. It does not change
      # when a region becomes unreachable.
      template {
        destination = "local/start.sh"
        splay       = "1s"
        data        = <<-SH
          command -v etcd >/dev/null || { echo "etcd is not on the PATH. Install etcd 3.4 or later." >&2; exit 127; }
          {{ $peers := nomadService "etcd-peer|all" -}}
          {{ if lt (len $peers) 3 -}}
          # etcd needs the full list only to form the cluster.
          [ -d "$ETCD_DATA_DIR/member" ] || exec tail -f /dev/null
          exec etcd
          {{ else -}}
          exec etcd --initial-cluster {{ range $i, $peer := $peers }}{{ if $i }},{{ end }}{{ .Region }}=http://{{ .Address }}:{{ .Port }}{{ end }}
          {{ end -}}
        SH
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
