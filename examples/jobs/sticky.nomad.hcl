# Counts its starts in a file that later allocations inherit, even after the job is updated.
job "sticky" {
  group "counter" {
    ephemeral_disk {
      size    = 50
      sticky  = true
      migrate = true
    }

    task "counter" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-c", "echo start >> \"$NOMAD_ALLOC_DIR/data/starts\"; wc -l < \"$NOMAD_ALLOC_DIR/data/starts\"; exec sleep 3600"]
      }

      resources {
        cpu    = 50
        memory = 32
      }

      logs {
        max_files     = 1
        max_file_size = 5
      }
    }
  }
}
