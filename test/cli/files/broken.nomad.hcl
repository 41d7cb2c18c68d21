variable "error" {
  default = "no such program"
}

job "broken" {
  group "app" {
    restart {
      attempts = 0
      mode     = "fail"
    }
    reschedule {
      delay          = "1h"
      delay_function = "constant"
    }
    update {
      min_healthy_time = "100ms"
    }
    task "server" {
      driver = "mock_driver"
      config {
        start_error = var.error
        run_for     = "1h"
      }
    }
  }
}
