# A web service in eu, which us takes over while eu is lost. The third region, ap, only votes on whether it is.
job "shop" {
  meta {
    steppe_failover_after   = "3s"
    steppe_failback_after   = "3s"
    steppe_failover_standby = "us"
  }

  multiregion {
    region "eu" { count = 1 }
    region "us" { count = 1 }
  }

  update {
    min_healthy_time = "1s"
  }

  group "web" {
    count = 0 # each region's count

    network {
      port "http" {}
    }

    service {
      name     = "shop"
      port     = "http"
      provider = "nomad"

      check {
        type     = "http"
        path     = "/"
        interval = "1s"
        timeout  = "1s"
      }
    }

    restart {
      delay = "1s"
    }

    task "web" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = ["${NOMAD_TASK_DIR}/shop.mjs"]
      }

      template {
        destination = "local/shop.mjs"
        data        = <<-JS
          import { createServer } from "node:http";

          const { NOMAD_REGION, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
          createServer((request, response) => response.end("shop in " + NOMAD_REGION)).listen(NOMAD_PORT_http, NOMAD_IP_http);
        JS
      }
    }
  }
}
