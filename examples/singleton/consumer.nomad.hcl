# A queue consumer that runs in one of three regions at a time. Its password follows it, and its store rejects an old epoch.
#
#   steppe cluster up
#   PASSWORD=s3cret node store.mjs 7400 &
#   steppe var put -regions=us,eu,ap nomad/jobs/consumer port=7400 password=s3cret
#   steppe job run consumer.nomad.hcl
#   steppe job handover -to eu consumer   # the store prints the new epoch
#   steppe cluster freeze eu              # after some 17 s, it prints that of ap
#   steppe cluster resume eu              # it rejects the write that eu was about to make
job "consumer" {
  meta {
    steppe_singleton      = "true"
    steppe_failover_after = "15s"
  }

  multiregion {
    region "us" {}
    region "eu" {}
    region "ap" {}
  }

  update {
    min_healthy_time = "1s"
  }

  group "consumer" {
    task "consumer" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = ["${NOMAD_TASK_DIR}/consumer.mjs"]
      }

      template {
        destination = "secrets/store.env"
        env         = true
        data        = <<-ENV
          {{ with nomadVar "nomad/jobs/consumer" }}
          STORE_PORT={{ .port }}
          STORE_PASSWORD={{ .password }}
          {{ end }}
        ENV
      }

      template {
        destination = "local/consumer.mjs"
        data        = file("consumer.mjs")
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
