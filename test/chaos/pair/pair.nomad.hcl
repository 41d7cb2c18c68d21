# member.ts in each of two regions. It runs from this checkout.
variable "variant" {
  description = "lossy or correct"
  default     = "lossy"
}

variable "data" {
  description = "A file for the values, in place of one in the allocation."
  default     = ""
}

job "pair" {
  multiregion {
    region "us" {}
    region "eu" {}
  }

  update {
    min_healthy_time = "1s"
  }

  group "member" {
    network {
      port "http" {}
    }

    service {
      name     = "pair"
      port     = "http"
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
        PAIR_VARIANT       = var.variant
        PAIR_DATA          = var.data
        NODE_COMPILE_CACHE = abspath("../../../.cache/compile")
      }

      template {
        destination = "local/members"
        data        = "{{ range nomadService \"pair|all\" }}{{ .Address }}:{{ .Port }}\n{{ end }}"
        change_mode = "noop"

        wait {
          min = "100ms"
          max = "1s"
        }
      }
    }
  }
}
