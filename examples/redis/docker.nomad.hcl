# redis.nomad.hcl as docker tasks. The image needs a shell and `redis-server`.
variable "image" {
  type    = string
  default = "redis:7"
}

job "redis" {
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
      port "redis" {}
      port "sentinel" {}
    }

    service {
      name     = "redis"
      port     = "redis"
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

    dynamic "task" {
      for_each = ["redis", "sentinel"]
      labels   = [task.value]

      content {
        driver = "docker"

        config {
          image   = var.image
          ports   = [task.value]
          command = "/bin/sh"
          args    = ["${NOMAD_TASK_DIR}/start.sh"]
        }

        template {
          destination = "local/start.sh"
          data        = file("start.sh")
        }

        template {
          destination = "local/servers"
          data        = "{{ range nomadService \"redis|all\" }}{{ .Region }} {{ .Address }} {{ .Port }}\n{{ end }}"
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
