# steppe chaos search -kinds partition,crash -for 30m updates.hcl
#
# The shop is updated again and again while the search partitions and crashes its regions and nodes.
name = "The shop keeps its total and its traffic while it is updated"

job {
  file = "failover.nomad.hcl"
  vars = { canaries = 2 }
}

# The limit is steppe_failover_after, 5 s to take over, and the time that an instance needs to pass its check.
probe "total" {
  command    = "./updates.sh total 6"
  max_outage = "15s"
}

probe "traffic" {
  command    = "./updates.sh traffic"
  max_outage = "5s"
}

step {
  at      = "1s"
  command = "./updates.sh update"
}

step {
  at      = "12s"
  command = "./updates.sh update"
}

step {
  at      = "30s"
  command = "./updates.sh update"
}

step {
  at      = "45s"
  command = "./updates.sh update"
}

# Every region has failed back, and runs the last update.
check {
  at      = "end"
  within  = "90s"
  command = "./updates.sh converged"
}

check {
  at      = "end"
  within  = "30s"
  job     = "shop"
  running = 6
  live    = true
}
