# The store, with one member in each of three regions. It runs from this checkout.
variable "variant" {
  description = "A name from variants.ts."
  default     = "plain"
}

variable "name" {
  description = "Of the job and its service."
  default     = "store"
}

job "store" {
  id = var.name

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
      port "store" {}
    }

    service {
      name     = var.name
      port     = "store"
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

    task "member" {
      driver = "raw_exec"

      config {
        command = abspath("../../../node_modules/.bin/node")
        args    = [abspath("member.ts")]
      }

      env {
        STORE_VARIANT      = var.variant
        NODE_COMPILE_CACHE = abspath("../../../.cache/compile")
      }

      template {
        destination = "local/members"
        data        = "{{ range nomadService \"${var.name}|all\" }}{{ .Region }} {{ .Address }} {{ .Port }}\n{{ end }}"
        change_mode = "noop"

        wait {
          min = "100ms"
          max = "1s"
        }
      }
    }
  }
}
