# One primary in three regions, which does all it can to outlive its turn. See singleton.hcl.
variable "singleton" {
  description = "If false, the job has ordinary failover instead."
  type        = bool
  default     = true
}

job "primary" {
  meta {
    steppe_singleton      = var.singleton
    steppe_failover_after = "15s"
  }

  # Either way it starts in us alone. A singleton's count applies only while its region holds the lease.
  multiregion {
    region "us" { count = 1 }
    region "eu" { count = var.singleton ? 1 : 0 }
    region "ap" { count = var.singleton ? 1 : 0 }
  }

  update {
    min_healthy_time = "1s"
  }

  group "primary" {
    count = 0 # each region's count

    network {
      port "http" {}
    }

    service {
      name     = "primary"
      port     = "http"
      provider = "nomad"
    }

    restart {
      attempts = 10
      interval = "1m"
      delay    = "1s"
      mode     = "delay"
    }

    task "primary" {
      driver = "raw_exec"

      # Longer than the 4 s between the kill signal and the end of the lease.
      kill_timeout = "6s"

      config {
        command = "node"
        args    = ["${NOMAD_TASK_DIR}/primary.mjs"]
      }

      template {
        destination = "local/primary.mjs"
        data        = <<-JS
          import { createServer } from "node:http";

          for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => console.log("ignoring " + signal));
          const { NOMAD_REGION, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
          createServer((request, response) => response.end("primary in " + NOMAD_REGION + "\n")).listen(NOMAD_PORT_http, NOMAD_IP_http);
        JS
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
