# A primary on the first node of eu, and its follower on the second. They run from this checkout.
variable "variant" {
  description = "A name from variants.ts."
  default     = "plain-primary"
}

variable "name" {
  description = "Of the job and its service."
  default     = "store"
}

variable "data_dir" {
  description = "Default: the task's directory."
  default     = ""
}

job "store" {
  id = var.name

  update {
    min_healthy_time = "1s"
  }

  dynamic "group" {
    for_each = { primary = "eu-client-1", follower = "eu-client-2" }
    labels   = [group.key]

    content {
      constraint {
        attribute = "${node.unique.name}"
        value     = group.value
      }

      network {
        port "store" {}
      }

      service {
        name     = var.name
        port     = "store"
        provider = "nomad"
        tags     = [group.key]
      }

      restart {
        attempts = 10
        delay    = "1s"
      }

      disconnect {
        lost_after = "1h"
        replace    = false
      }

      task "member" {
        driver = "raw_exec"

        config {
          command = abspath("../../../../node_modules/.bin/node")
          args    = [abspath("${group.key}.ts")]
        }

        env {
          STORE_VARIANT      = var.variant
          STORE_DIR          = var.data_dir
          NODE_COMPILE_CACHE = abspath("../../../../.cache/compile")
        }

        template {
          destination = "local/primary"
          data        = "{{ range nomadService \"primary.${var.name}\" }}{{ .Address }}:{{ .Port }}{{ end }}"
          change_mode = "noop"

          wait {
            min = "100ms"
            max = "1s"
          }
        }
      }
    }
  }
}
