variable "shared" {
  description = "A directory in which several members keep their values, and record each death that they see."
  default     = ""
}

job "store" {
  update {
    min_healthy_time = "100ms"
  }

  group "store" {
    network {
      port "store" {}
    }

    service {
      name     = "store"
      port     = "store"
      provider = "nomad"
    }

    restart {
      attempts = 1000
      delay    = "100ms"
    }

    disconnect {
      lost_after = "1h"
      replace    = false
    }

    task "store" {
      driver = "raw_exec"

      config {
        command = abspath("../../../node_modules/.bin/node")
        args    = [abspath("store.cjs")]
      }

      env {
        SHARED = var.shared
      }
    }
  }
}
