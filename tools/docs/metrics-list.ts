// What each metric means, for docs/reference/metrics.md. test/manual/metrics-page.test.ts compares the names with the source.

export interface Metric {
  /** Words in capitals stand for a part that varies. */
  readonly name: string;
  readonly type: "gauge" | "counter" | "timer";
  readonly unit: string;
  readonly meaning: string;
  /** Beyond `host` and those of its section. */
  readonly labels: readonly string[];
}

export interface Section {
  readonly title: string;
  readonly intro: string;
  readonly labels?: readonly string[];
  readonly metrics: readonly Metric[];
}

function gauge(name: string, unit: string, meaning: string, ...labels: string[]): Metric {
  return { name, type: "gauge", unit, meaning, labels };
}

function counter(name: string, unit: string, meaning: string, ...labels: string[]): Metric {
  return { name, type: "counter", unit, meaning, labels };
}

function timer(name: string, meaning: string, ...labels: string[]): Metric {
  return { name, type: "timer", unit: "ms", meaning, labels };
}

const FLAG = "0 or 1";

const AGENT: Section = {
  title: "Every agent",
  intro: `The runtime metrics cover the agent's own process, and not its child processes: nats-server, the snapshot process,
the read-replica process and tasks.`,
  metrics: [
    gauge("steppe.runtime.rss_bytes", "bytes", "Resident memory."),
    gauge("nomad.runtime.sys_bytes", "bytes", "The same, under Nomad's name."),
    gauge("nomad.runtime.alloc_bytes", "bytes", "JavaScript heap in use, including garbage that is not yet collected."),
    gauge(
      "steppe.heap.limit_bytes",
      "bytes",
      "The [heap's limit](../operating/operations.md#memory), at which the process exits.",
    ),
    gauge("steppe.heap.live_bytes", "bytes", "Heap in use after the last full garbage collection. 0 before the first."),
    gauge(
      "steppe.heap.threshold_bytes",
      "bytes",
      "The live heap above which a server refuses writes that add to its state.",
    ),
    gauge(
      "steppe.heap.refusals",
      "requests",
      "Requests refused for lack of memory since the start. `kind` is `write` or `read`. Use `increase()` on it.",
      "kind",
    ),
    gauge(
      "steppe.requests.open",
      "requests",
      "Open requests of clients, over HTTP and gRPC, with blocking queries and streams.",
    ),
    gauge(
      "steppe.overload.refusals",
      "requests",
      "Requests refused as [overloaded](limits.md#overload) since the start. `limit` is `connection`, `requests` or `writes`. Use `increase()` on it.",
      "limit",
    ),
    gauge(
      "steppe.clock.skew_seconds",
      "s",
      "This machine's wall clock minus [the region's time](../operating/durability.md).",
    ),
    gauge(
      "steppe.certificate.expiry_seconds",
      "s",
      "Time until a certificate expires; negative afterwards. `certificate` is `agent`, `ca`, `nats` or `nats_ca`.",
      "certificate",
    ),
    gauge(
      "steppe.certificate.expiring",
      FLAG,
      "Whether it is [near its end](../operating/tls.md#expiry), or is not valid now.",
      "certificate",
    ),
    gauge("steppe.runtime.cpu_seconds", "s", "User and system CPU time since the start. Use `rate()` on it."),
    gauge("steppe.runtime.uptime_seconds", "s", "Time since the process started."),
    gauge(
      "steppe.runtime.event_loop_utilization",
      "0 to 1",
      "Share of the time since the start in which the main thread was busy.",
    ),
    timer(
      "steppe.http.request",
      "Duration of HTTP requests, including the wait of blocking queries. `status` is a class, such as `2xx`.",
      "route",
      "method",
      "status",
    ),
  ],
};

const LOG: Section = {
  title: "Log and leadership",
  intro: `Every server has these; while it starts, only the first two. Steppe's servers do not run Raft; the \`nomad.raft\` names
describe the region's log.`,
  metrics: [
    gauge("steppe.lease.held", FLAG, "1 if this server is the leader."),
    gauge("nomad.raft.is_leader", FLAG, "The same."),
    gauge("steppe.lease.term", "number", "Term of the leader's lease. It rises with every change of leader."),
    gauge("steppe.log.applied_index", "index", "The last log entry that this server has applied."),
    gauge("nomad.raft.appliedIndex", "index", "The same, under Nomad's name."),
    gauge("nomad.state.snapshotIndex", "index", "The same. It is not the index of the last snapshot on disk."),
    gauge(
      "steppe.log.silence_ms",
      "ms",
      "How long this server has been out of contact with the log. 0 while in contact, and during a NATS election.",
    ),
    gauge(
      "steppe.disk.slow",
      FLAG,
      "1 while a disk of this server is [slow](../operating/durability.md#slow-disks): `disk` is `journal`, `nats` or `embedded`.",
      "disk",
    ),
    gauge(
      "steppe.disk.sync_ms",
      "ms",
      "The time of the disk's latest sync; 0 if there was none recently. It is too low while the server is short of CPU, and for `nats` below 25 ms.",
      "disk",
    ),
    gauge(
      "steppe.log.sync",
      FLAG,
      "1 for this server's [`LogSync`](../operating/durability.md#the-durability-setting): `mode` is `always`, `interval` or `unknown`.",
      "mode",
    ),
    gauge(
      "steppe.snapshot.failures",
      "attempts",
      "Attempts in a row that failed to take a snapshot that is due. The server tries again every 5 s.",
    ),
    counter("steppe.log.bytes", "bytes", "Size of the log entries that this server has applied."),
    counter(
      "steppe.commands",
      "commands",
      "Commands that this server has applied. A log entry holds one or more.",
      "kind",
    ),
    timer("nomad.nomad.fsm.apply", "Time to apply one log entry to the state."),
    counter("nomad.raft.apply", "commands", "Commands that this server has submitted to the log."),
    timer("nomad.raft.commitTime", "Time from submitting a command until this server has its outcome."),
    timer("nomad.raft.barrier", "Time for an empty write through the log, as a `consistent` read makes."),
    counter(
      "nomad.nomad.rpc.request",
      "requests",
      "API calls received over gRPC. Heartbeats and this server's own HTTP requests are not counted.",
    ),
    counter("steppe.rpc.cross_region", "requests", "Those of them that came from another region."),
    counter(
      "steppe.rpc.relayed",
      "requests",
      "Requests that this server was asked to relay between two other regions.",
    ),
    gauge("steppe.blocking_queries", "queries", "Blocking queries that are waiting on this server."),
  ],
};

const LEADER: Section = {
  title: "Health and evaluation broker",
  intro: "Only the leader has these.",
  metrics: [
    gauge("nomad.nomad.autopilot.healthy", FLAG, "1 while all servers are healthy and all replicas are current."),
    gauge(
      "nomad.nomad.autopilot.failure_tolerance",
      "machines",
      "How many more machines the region can lose and still accept writes.",
    ),
    gauge("nomad.nomad.broker.total_ready", "evaluations", "Ready, and waiting for a worker."),
    gauge("nomad.nomad.broker.total_unacked", "evaluations", "Handed to a worker, and not yet acknowledged."),
    gauge("nomad.nomad.broker.total_pending", "evaluations", "Waiting for an earlier evaluation of the same job."),
    gauge("nomad.nomad.broker.total_waiting", "evaluations", "Delayed until a set time, as for a reschedule."),
    gauge(
      "nomad.nomad.broker.TYPE_ready",
      "evaluations",
      "Ready, by scheduler type. Absent while the broker has none of that type.",
    ),
    gauge(
      "nomad.nomad.broker.TYPE_unacked",
      "evaluations",
      "Not yet acknowledged, by scheduler type. Absent likewise.",
    ),
    gauge(
      "nomad.nomad.blocked_evals.total_blocked",
      "evaluations",
      "Blocked until a suitable node has enough resources.",
    ),
    gauge(
      "nomad.nomad.plan.queue_depth",
      "plans",
      "Always 0: there is no plan queue. A plan is checked when its log entry is applied.",
    ),
  ],
};

const SCHEDULING: Section = {
  title: "Scheduling",
  intro: `Every server and worker process counts all plans of its region, so do not sum the \`plan\` counters over them. The
\`worker\` metrics cover only the workers inside this process.`,
  metrics: [
    counter("nomad.nomad.plan.apply", "plans", "Plans applied."),
    counter("steppe.plan.placed", "allocations", "Allocations that those plans placed."),
    counter(
      "nomad.nomad.plan.node_rejected",
      "nodes",
      "Nodes on which a plan's placements were rejected, as when another plan took the resources first.",
    ),
    gauge(
      "steppe.worker.processed",
      "evaluations",
      "Evaluations that a worker has processed since it started.",
      "worker",
    ),
    timer("nomad.nomad.worker.dequeue_eval", "Time that a worker waited for evaluations, including idle time."),
    timer("nomad.nomad.worker.invoke_scheduler.TYPE", "Time to compute a plan, by scheduler type."),
    timer("nomad.nomad.worker.submit_plan", "Time from submitting a plan until its outcome is known."),
    timer(
      "nomad.nomad.worker.send_ack",
      "Time to return an evaluation that could not be processed to the broker. Successful ones need no such call.",
    ),
  ],
};

const STATE: Section = {
  title: "State",
  intro: "Every server has these, for its whole region. Terminal objects count until they are garbage collected.",
  metrics: [
    gauge("steppe.state.jobs", "jobs", "Jobs in the state."),
    gauge("steppe.state.evaluations", "evaluations", "Evaluations in the state."),
    gauge("steppe.state.allocations", "allocations", "Allocations in the state."),
    gauge("steppe.state.nodes", "nodes", "Nodes in the state."),
    gauge("steppe.nodes", "nodes", "Nodes by status. `ready` and `down` are always present.", "status"),
    gauge("nomad.nomad.heartbeat.active", "nodes", "Nodes with the status `ready`."),
    gauge("nomad.nomad.job_status.STATUS", "jobs", "Jobs by status: `pending`, `running` or `dead`."),
  ],
};

const JOBS: Section = {
  title: "Job summaries",
  intro: `Every server has these for each task group of each job, so their number grows with the jobs. Dispatched and periodic
child jobs are left out.`,
  labels: ["namespace", "job", "task_group"],
  metrics: [
    gauge("nomad.nomad.job_summary.queued", "allocations", "Not yet placed."),
    gauge("nomad.nomad.job_summary.starting", "allocations", "Placed, and not yet running."),
    gauge("nomad.nomad.job_summary.running", "allocations", "Running."),
    gauge("nomad.nomad.job_summary.complete", "allocations", "Completed, including those garbage collected since."),
    gauge("nomad.nomad.job_summary.failed", "allocations", "Failed, including those garbage collected since."),
    gauge(
      "nomad.nomad.job_summary.lost",
      "allocations",
      "Lost with their node, including those garbage collected since.",
    ),
    gauge("nomad.nomad.job_summary.unknown", "allocations", "On a disconnected node."),
  ],
};

const KEYRING: Section = {
  title: "Keyring",
  intro: "Every server has these. See [the keyring](../operating/keyring.md).",
  metrics: [
    gauge(
      "steppe.keyring.writable",
      FLAG,
      "0 if this server cannot unwrap the active root key, and so cannot write variables.",
    ),
    gauge("steppe.keyring.unreadable_variables", "variables", "Variables that this server cannot decrypt."),
  ],
};

const REGIONS: Section = {
  title: "Regions and failover",
  intro: `Every server has these. \`peer\` is the region that a value is about; there is a series for every known region, including
the server's own. See [regions](../using/regions.md) and [failover](../using/failover.md). Read replicas, replication and queued writes have no
metrics.`,
  metrics: [
    gauge("steppe.region.unreachable", FLAG, "1 while this region cannot reach `peer`.", "peer"),
    gauge("steppe.region.draining", FLAG, "1 while this region is draining or drained."),
    gauge(
      "steppe.singleton.held",
      FLAG,
      "1 while this region's log says that it holds the job's lease.",
      "namespace",
      "job",
    ),
    gauge(
      "steppe.singleton.last_missed_launch",
      "Unix seconds",
      "The newest missed launch that this region has noticed; 0 for none.",
      "namespace",
      "job",
    ),
    gauge("steppe.failover.jobs", "jobs", "Jobs whose allocations in `peer` this region's failover covers.", "peer"),
    gauge(
      "steppe.failover.instances_taken_over",
      "allocations",
      "Allocations that failover has added to this region's counts.",
    ),
    gauge(
      "steppe.failover.instances_drained",
      "allocations",
      "Allocations that a drain has removed from this region's counts.",
    ),
    gauge(
      "steppe.region.answered",
      FLAG,
      "Only with `region=*`: 0 if that region's metrics are missing from the response. It has no `host`.",
      "region",
    ),
  ],
};

const NODE_AGENT: Section = {
  title: "Node agent",
  intro: "Every node agent has this metric.",
  metrics: [
    gauge(
      "steppe.client.updates.unacknowledged",
      "allocations",
      "Allocations with a status update that no server has acknowledged yet.",
      "node_id",
    ),
  ],
};

const NODE: Section = {
  title: "Nodes",
  intro: `Every node agent has these. \`node_class\` is \`none\` for a node without a class. \`node_status\` is always \`ready\`; for the
servers' view, use \`steppe.nodes\`. CPU usage is measured since the previous sample. The agent takes one every 10 s, and at a request
unless the last is less than 250 ms old.`,
  labels: ["node_id", "datacenter", "node_class", "node_pool", "node_status", "node_scheduling_eligibility"],
  metrics: [
    gauge("nomad.client.allocated.cpu", "MHz", "CPU allocated to non-terminal allocations."),
    gauge("nomad.client.allocated.memory", "MiB", "Memory allocated to them."),
    gauge("nomad.client.allocated.max_memory", "MiB", "The same, counting `memory_max` where it is set."),
    gauge("nomad.client.allocated.disk", "MiB", "Ephemeral disk allocated to them."),
    gauge("nomad.client.unallocated.cpu", "MHz", "CPU that is neither allocated nor reserved."),
    gauge("nomad.client.unallocated.memory", "MiB", "Memory that is neither allocated nor reserved."),
    gauge("nomad.client.unallocated.disk", "MiB", "Disk that is neither allocated nor reserved."),
    gauge("nomad.client.allocations.blocked", "allocations", "Waiting for another allocation to stop."),
    gauge("nomad.client.allocations.migrating", "allocations", "Waiting for that allocation's ephemeral disk."),
    gauge("nomad.client.allocations.pending", "allocations", "Starting."),
    gauge("nomad.client.allocations.running", "allocations", "Running."),
    gauge("nomad.client.allocations.terminal", "allocations", "Terminal, and not yet garbage collected."),
    gauge("nomad.client.tasks.pending", "tasks", "Waiting to start or restart."),
    gauge("nomad.client.tasks.running", "tasks", "Running."),
    gauge("nomad.client.tasks.dead", "tasks", "Ended, and not yet garbage collected."),
    gauge("nomad.client.host.cpu.user", "percent", "Time of one core in user mode.", "cpu"),
    gauge("nomad.client.host.cpu.system", "percent", "Time of one core in system mode.", "cpu"),
    gauge("nomad.client.host.cpu.idle", "percent", "Idle time of one core.", "cpu"),
    gauge("nomad.client.host.cpu.total_percent", "percent", "Busy time of one core.", "cpu"),
    gauge("nomad.client.host.cpu.total", "percent", "The same.", "cpu"),
    gauge("nomad.client.host.cpu.total_ticks", "MHz", "The same, multiplied by the core's speed.", "cpu"),
    gauge("nomad.client.host.memory.total", "bytes", "Memory of the machine."),
    gauge(
      "nomad.client.host.memory.available",
      "bytes",
      "Memory available to processes, including reclaimable caches.",
    ),
    gauge("nomad.client.host.memory.used", "bytes", "Memory in use."),
    gauge("nomad.client.host.memory.free", "bytes", "Unused memory."),
    gauge("nomad.client.host.disk.size", "bytes", "Size of a file system.", "disk"),
    gauge("nomad.client.host.disk.used", "bytes", "Space in use.", "disk"),
    gauge("nomad.client.host.disk.available", "bytes", "Space available.", "disk"),
    gauge("nomad.client.host.disk.used_percent", "percent", "Share of the space in use.", "disk"),
    gauge("nomad.client.host.disk.inodes_percent", "percent", "Share of the inodes in use.", "disk"),
    gauge("nomad.client.uptime", "s", "Time since the machine booted."),
  ],
};

const TASKS: Section = {
  title: "Tasks",
  intro: `With \`telemetry { publish_allocation_metrics = true }\`, a node agent has these for each running task. The tasks of a
dispatched or periodic job also have the label \`parent_id\`, and \`dispatch_id\` or \`periodic_id\`.`,
  labels: ["namespace", "job", "task_group", "task", "alloc_id"],
  metrics: [
    gauge("nomad.client.allocs.cpu.total_percent", "percent of one core", "CPU in use."),
    gauge("nomad.client.allocs.cpu.user", "percent of one core", "CPU in user mode."),
    gauge("nomad.client.allocs.cpu.system", "percent of one core", "CPU in system mode."),
    gauge("nomad.client.allocs.cpu.total_ticks", "MHz", "CPU in use."),
    gauge("nomad.client.allocs.cpu.allocated", "MHz", "CPU allocated to the task."),
    gauge("nomad.client.allocs.memory.rss", "bytes", "Resident memory."),
    gauge("nomad.client.allocs.memory.usage", "bytes", "Total memory in use, as the driver reports it."),
    gauge("nomad.client.allocs.memory.allocated", "bytes", "The task's `memory`."),
    gauge("nomad.client.allocs.memory.max_allocated", "bytes", "The task's `memory_max`. Absent if that is not set."),
  ],
};

export const SECTIONS: readonly Section[] = [
  AGENT,
  LOG,
  LEADER,
  SCHEDULING,
  STATE,
  JOBS,
  KEYRING,
  REGIONS,
  NODE_AGENT,
  NODE,
  TASKS,
];
