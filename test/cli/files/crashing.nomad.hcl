# Its first run fails, and its second goes on.
job "crashing" {
  group "app" {
    restart {
      delay = "10ms"
    }
    task "server" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "mkdir local/crashed && exit 3; exec sleep 600"]
      }
    }
  }
}
