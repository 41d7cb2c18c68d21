# A service in us that calls the shop for every request, and fails if that takes more than a second. See partition.hcl.
job "checkout" {
  region = "us"

  group "web" {
    network {
      port "http" {}
    }

    service {
      name     = "checkout"
      port     = "http"
      provider = "nomad"
    }

    task "web" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = ["${NOMAD_TASK_DIR}/checkout.mjs"]
      }

      template {
        destination = "local/shops"
        change_mode = "noop"
        data        = "{{ range nomadService \"shop|nearest\" }}{{ .Address }}:{{ .Port }} {{ end }}"
      }

      template {
        destination = "local/checkout.mjs"
        data        = <<-JS
          import { readFileSync } from "node:fs";
          import { createServer } from "node:http";

          const { NOMAD_TASK_DIR, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
          const server = createServer(async (request, response) => {
            const [shop] = readFileSync(NOMAD_TASK_DIR + "/shops", "utf8").split(" ");
            const reply = await fetch("http://" + shop, { signal: AbortSignal.timeout(1000) }).catch(() => undefined);
            response.writeHead(reply?.status ?? 503).end(await reply?.text().catch(() => ""));
          });
          server.listen(NOMAD_PORT_http, NOMAD_IP_http);
        JS
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
