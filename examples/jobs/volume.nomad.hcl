# Keeps its data in a directory on the node. The node's configuration gives it a name:
#
#   client { host_volume "data" { path = "/srv/data" } }
job "volume" {
  group "db" {
    volume "data" {
      type   = "host"
      source = "data"
    }

    task "db" {
      driver = "docker"

      config {
        image   = "busybox:1"
        command = "sh"
        args    = ["-c", "date >> /var/lib/db/starts; sleep 3600"]
      }

      volume_mount {
        volume      = "data"
        destination = "/var/lib/db"
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
