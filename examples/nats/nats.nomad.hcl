# A NATS JetStream cluster with one server in each of three regions. Needs nats-server 2.10 or later on the nodes.
# It has no authentication, so run it only on a local cluster.
variable "sync_interval" {
  description = "How often JetStream syncs its files. NATS's default is 2m. With always, it syncs before it acknowledges."
  type        = string
  default     = "2m"
}

job "nats" {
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
      port "client" {}
      port "route" {}
    }

    service {
      name     = "nats"
      port     = "client"
      provider = "nomad"
    }

    service {
      name     = "nats-route"
      port     = "route"
      provider = "nomad"
    }

    # A new allocation would have neither this member's data nor its address. So restart in place, and wait for a lost node.
    restart {
      attempts = 10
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

    task "nats" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        # Debian keeps nats-server in /usr/sbin.
        args = ["-c", "PATH=$PATH:/usr/sbin exec nats-server -c local/nats.conf"]
      }

      template {
        destination = "local/nats.conf"
        data        = <<-EOT
          server_name: {{ env "NOMAD_REGION" }}
          listen: {{ env "NOMAD_ADDR_client" }}
          jetstream { store_dir: "{{ env "NOMAD_ALLOC_DIR" }}/data", sync_interval: "${var.sync_interval}" }
          cluster {
            name: orders
            listen: {{ env "NOMAD_ADDR_route" }}
            routes: [
              "nats://{{ env "NOMAD_ADDR_route" }}"
              {{- range nomadService "nats-route|all" }}
              "nats://{{ .Address }}:{{ .Port }}"
              {{- end }}
            ]
          }
        EOT

        change_mode   = "signal"
        change_signal = "SIGHUP"

        wait {
          min = "100ms"
          max = "1s"
        }
      }
    }
  }
}
