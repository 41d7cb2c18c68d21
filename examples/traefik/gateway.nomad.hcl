# Traefik in each region. It sends requests to the passing instances of "shop" in the nearest region that has any.
# Needs `traefik` (version 3) on the nodes' PATH.
job "gateway" {
  multiregion {
    region "us" { count = 1 }
    region "eu" { count = 1 }
    region "ap" { count = 1 }
  }

  update {
    min_healthy_time = "1s"
  }

  group "gateway" {
    count = 0 # each region's count

    network {
      port "http" {} # dynamic, because the regions of a local cluster share one host
    }

    service {
      name     = "gateway"
      port     = "http"
      provider = "nomad"
    }

    task "traefik" {
      driver = "raw_exec"

      config {
        command = "traefik"
        args = [
          "--entryPoints.web.address=${NOMAD_ADDR_http}",
          "--providers.file.directory=${NOMAD_TASK_DIR}/routes",
          "--providers.providersThrottleDuration=100ms",
          "--global.checkNewVersion=false",
        ]
      }

      template {
        destination = "local/routes/shop.yaml"
        change_mode = "noop" # Traefik watches the file

        # With the throttle above, this has to stay well below the shop's shutdown_delay.
        wait {
          min = "100ms"
          max = "500ms"
        }

        data = <<-YAML
          http:
            routers:
              shop:
                rule: PathPrefix(`/`)
                service: shop
            services:
              shop:
                loadBalancer:
                  servers: [{{ range nomadService "shop|nearest" }}{ url: "http://{{ .Address }}:{{ .Port }}" }, {{ end }}]
        YAML
      }

      resources {
        cpu    = 100
        memory = 256
      }
    }
  }
}
