# Debian's ZooKeeper as a quorum of one, with its default syncing.
job "zookeeper" {
  update {
    min_healthy_time = "1s"
  }

  group "member" {
    network {
      port "client" {}
    }

    service {
      name     = "zookeeper"
      port     = "client"
      provider = "nomad"
    }

    restart {
      attempts = 100
      delay    = "3s"
    }

    disconnect {
      lost_after = "1h"
      replace    = false
    }

    task "zookeeper" {
      driver = "raw_exec"

      config {
        command = "java"
        args = [
          "-XX:TieredStopAtLevel=1", "-cp", "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar",
          "org.apache.zookeeper.server.quorum.QuorumPeerMain", "local/zoo.cfg",
        ]
      }

      template {
        destination = "local/myid"
        data        = "1"
      }

      template {
        destination = "local/zoo.cfg"
        data        = <<-EOT
          dataDir={{ env "NOMAD_TASK_DIR" }}
          clientPort={{ env "NOMAD_PORT_client" }}
          initLimit=10
          syncLimit=5
          standaloneEnabled=false
          admin.enableServer=false
          server.1=127.0.0.1:2888:3888
        EOT
      }
    }
  }
}
