variable "script" {
  default = "exec sleep 3600"
}

variable "memory" {
  default = 32
}

job "one" {
  meta {
    steppe_singleton       = "true"
    steppe_failover_after  = "15s"
    steppe_failover_voters = "us,eu,ap"
  }

  multiregion {
    region "us" {}
    region "eu" {}
  }

  update {
    min_healthy_time  = "1s"
    healthy_deadline  = "15s"
    progress_deadline = "20s"
  }

  group "one" {
    restart {
      attempts = 0
    }

    task "one" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-c", var.script]
      }

      resources {
        memory = var.memory
      }
    }
  }
}
