# A web service with two instances in each of three regions, which take over from one another. See failover.hcl.
variable "canaries" {
  description = "If set, updates start this many new instances first, and go region by region."
  default     = 0
}

job "shop" {
  meta {
    steppe_failover_after = "5s"
    steppe_failback_after = "5s"
  }

  multiregion {
    strategy {
      max_parallel = var.canaries > 0 ? 1 : 0
    }

    region "us" { count = 2 }
    region "eu" { count = 2 }
    region "ap" { count = 2 }
  }

  update {
    min_healthy_time = "1s"
    canary           = var.canaries
    auto_promote     = var.canaries > 0
  }

  group "web" {
    count = 0 # each region's count

    # Load balancers get this long to drop an instance before it stops.
    shutdown_delay = "3s"

    network {
      port "http" {}
    }

    service {
      name     = "shop"
      port     = "http"
      provider = "nomad"

      check {
        type     = "http"
        path     = "/health"
        interval = "1s"
        timeout  = "1s"
      }
    }

    restart {
      attempts = 10
      interval = "1m"
      delay    = "1s"
      mode     = "delay"
    }

    task "web" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = ["${NOMAD_TASK_DIR}/shop.mjs"]
      }

      env {
        RELEASE = "1"
      }

      template {
        destination = "local/shop.mjs"
        data        = <<-JS
          import { createServer } from "node:http";

          const { NOMAD_REGION, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
          const server = createServer((request, response) => response.end("shop in " + NOMAD_REGION + "\n"));
          server.listen(NOMAD_PORT_http, NOMAD_IP_http, () => console.log("listening on port " + NOMAD_PORT_http));
        JS
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
