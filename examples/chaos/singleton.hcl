# steppe chaos search -kinds partition,crash,kill,drain -for 30m singleton.hcl                       finds nothing
# steppe chaos search -kinds partition,crash,kill,drain -for 30m -var singleton=false singleton.hcl  finds two holders
#
# Leave out freeze: a machine that wakes runs its tasks for a moment, and only STEPPE_EPOCH guards against that. See
# ../singleton. The commands require curl.
name = "The primary never runs twice"

# With a second node, a region can also replace an allocation itself.
cluster {
  clients = 2
}

job {
  file = "singleton.nomad.hcl"
}

# An instance that responds holds the role. Each is asked from its own node, also after its registration has gone.
workload "primary" {
  model   = "exclusive"
  service = "primary"
  read    = "curl --silent --fail http://$STEPPE_ADDR/"
}

# An operator interferes, during faults and between them.
step {
  at      = "10s"
  command = "./handover.sh"
}

step {
  at      = "29s"
  command = "./handover.sh"
}

step {
  at      = "55s"
  command = "./handover.sh"
}

check {
  at      = "end"
  within  = "60s"
  job     = "primary"
  running = 1
  live    = true
}
