# PostgreSQL with a primary in eu and a streaming standby in us. Nothing promotes the standby automatically.
# Needs PostgreSQL's server programs on the nodes. It has no authentication, so run it only on a local cluster.
variable "synchronous" {
  description = "Whether eu acknowledges a commit only once the standby has it."
  type        = bool
  default     = false
}

job "postgres" {
  multiregion {
    region "us" {}
    region "eu" {}
  }

  update {
    min_healthy_time = "1s"
  }

  group "member" {
    network {
      port "db" {}
    }

    service {
      name     = "postgres"
      port     = "db"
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

    task "postgres" {
      driver = "raw_exec"

      # PostgreSQL's fast shutdown. On SIGTERM it would wait for its clients.
      kill_signal = "SIGINT"

      config {
        command = "/bin/sh"
        args    = ["local/start.sh"]
      }

      env {
        STANDBY_NAMES = var.synchronous ? "*" : ""
      }

      template {
        destination = "local/start.sh"
        data        = file("start.sh")
      }

      template {
        destination = "local/servers"
        data        = "{{ range nomadService \"postgres|all\" }}{{ .Region }} {{ .Address }}:{{ .Port }}\n{{ end }}"
        change_mode = "noop"

        wait {
          min = "100ms"
          max = "1s"
        }
      }
    }
  }
}
