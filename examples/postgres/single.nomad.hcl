# One PostgreSQL server, with a table of lists for client.mjs. Needs PostgreSQL's server programs on the node.
# It has no authentication, so run it only on a local cluster.
variable "setting" {
  description = "One setting that differs from PostgreSQL's defaults, such as fsync=off."
  type        = string
  default     = "fsync=on"
}

job "postgres" {
  update {
    min_healthy_time = "1s"
  }

  group "server" {
    network {
      port "db" {}
    }

    service {
      name     = "postgres"
      port     = "db"
      provider = "nomad"
    }

    # A new allocation would not have the data. So restart in place, and wait for a lost node.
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
        SETTING = var.setting
      }

      template {
        destination = "local/start.sh"
        data        = file("start-single.sh")
      }
    }
  }
}
