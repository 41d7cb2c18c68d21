# One container in us and one in eu. If either region is lost, the other runs both.
variable "image" {
  type = string
}

job "shop" {
  meta {
    steppe_failover_after = "10s"
  }

  multiregion {
    region "us" {}
    region "eu" {}
  }

  update {
    min_healthy_time = "1s"
  }

  group "web" {
    network {
      port "http" {
        to = 8080
      }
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

    task "web" {
      driver = "docker"

      config {
        image = var.image
        ports = ["http"]
      }
    }
  }
}
