# Runs a server with its data in local/, and its address in NOMAD_ADDR_db. It needs that program on the nodes' PATH.
# Nothing here has authentication, so run it only on a local cluster.
variable "command" {
  description = "The shell command that starts the server."
  type        = string
}

variable "setting" {
  description = "The value of SETTING in that command."
  type        = string
  default     = ""
}

variable "members" {
  description = "How many servers to run, each on its own node."
  type        = number
  default     = 1
}

job "db" {
  update {
    min_healthy_time = "1s"
  }

  group "member" {
    count = var.members

    constraint {
      distinct_hosts = true
    }

    network {
      port "db" {}
    }

    service {
      name     = "db"
      port     = "db"
      provider = "nomad"
    }

    # A new allocation would not have the data. So restart in place, and wait for a lost node.
    restart {
      attempts = 100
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

    task "db" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-ec", "cd local; ${var.command}"]
      }

      env {
        SETTING = var.setting
      }

      template {
        destination = "local/embedded.py"
        data        = file("embedded.py")
      }
    }
  }
}
