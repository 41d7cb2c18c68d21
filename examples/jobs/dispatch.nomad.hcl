# Runs once for each payload, as a different user, for at most a minute:
#
#   echo hello | nomad job dispatch dispatch -
job "dispatch" {
  type = "batch"

  parameterized {
    payload = "required"
  }

  group "work" {
    max_run_duration = "1m"

    task "work" {
      driver = "raw_exec"
      user   = "nobody"

      config {
        command = "/bin/sh"
        args    = ["-c", "echo \"$(id -un) was given $(cat local/in.txt)\""]
      }

      dispatch_payload {
        file = "in.txt"
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
