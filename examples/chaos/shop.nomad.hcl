# A web service in us and eu. It needs only Node, which the node containers of `-docker` have too.
#
#   steppe chaos run -job shop.nomad.hcl -probe service:shop/health -fault 'crash eu'
#
# That passes. Add -var 'regions=["eu"]' to see it fail.
variable "regions" {
  type    = list(string)
  default = ["us", "eu"]
}

# With a duration such as "2s", the other regions take over the instance of a region that is gone for that long.
variable "failover_after" {
  type    = string
  default = ""
}

job "shop" {
  meta = var.failover_after == "" ? {} : { steppe_failover_after = var.failover_after }

  multiregion {
    dynamic "region" {
      for_each = var.regions
      labels   = [region.value]
      content {}
    }
  }

  group "web" {
    network {
      port "http" {}
    }

    service {
      name     = "shop"
      port     = "http"
      provider = "nomad"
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
