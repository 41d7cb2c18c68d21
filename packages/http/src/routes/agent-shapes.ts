// The JSON that an agent returns about itself and its region.
import { type Described, type ObjectShape, STRING_MAP, STRINGS } from "@steppe/api";

const SERF: Described = ["int64", "A version of Serf's protocol. Steppe has no Serf, but Nomad's clients print it."];
const SERF_FIELDS = ["ProtocolMin", "ProtocolMax", "ProtocolCur", "DelegateMin", "DelegateMax", "DelegateCur"];

const SERVER = {
  Name: ["string", "The server's name and region, as `NAME.REGION`."],
  Addr: ["string", "The host of its gRPC address."],
  Port: ["int64", "Its gRPC port."],
  Status: [{ values: ["alive", "leaving", "left", "failed"] }, "Whether it is a live member."],
  Tags: [STRING_MAP, "What it announces, such as `region`, `dc`, `id` and `build`."],
} as const;

const MEMBER: ObjectShape = {
  name: "AgentMember",
  description: "A server of any region.",
  fields: { ...SERVER, ...Object.fromEntries(SERF_FIELDS.map((name) => [name, SERF])) },
};

export const MEMBERS: ObjectShape = {
  name: "AgentMembers",
  description: "The servers that an agent knows.",
  fields: {
    ServerName: ["string", "Name of the agent that answered."],
    ServerRegion: ["string", "Its region."],
    ServerDC: ["string", "Its datacenter."],
    Members: [{ list: MEMBER }, "The servers of all regions."],
  },
};

export const SELF: ObjectShape = {
  name: "AgentSelf",
  description: "An agent's configuration and statistics.",
  fields: {
    config: ["struct", "The main settings, under Nomad's names."],
    member: [{ fields: SERVER }, "The agent as a member."],
    stats: [{ map: STRING_MAP }, "Statistics by subject, such as `nomad`, `client` and `runtime`."],
  },
};

const ROLE_HEALTH: ObjectShape = {
  name: "RoleHealth",
  fields: { ok: ["bool", "Whether the role is healthy."], message: ["string", "`ok`, or the problem."] },
};

export const HEALTH: ObjectShape = {
  name: "AgentHealth",
  description: "The health of each of an agent's roles.",
  fields: { "server?": [ROLE_HEALTH, "As a server."], "client?": [ROLE_HEALTH, "As a node agent."] },
};

const DISK: ObjectShape = { fields: { DiskMB: ["int64", "Size in MB."], UsedMB: ["int64", "Used space in MB."] } };

export const HOST: ObjectShape = {
  name: "AgentHost",
  description: "The machine of an agent, for debugging.",
  fields: {
    AgentID: ["string", "ID of the server or node."],
    HostData: [
      {
        fields: {
          OS: ["string", "The operating system and its version."],
          Network: [{ list: STRING_MAP }, "The network interfaces."],
          ResolvConf: ["string", "The contents of /etc/resolv.conf."],
          Hosts: ["string", "The contents of /etc/hosts."],
          Environment: [STRING_MAP, "Always empty, because variables can hold secrets."],
          Disk: [{ map: DISK }, "The file system of the data directory, by path."],
        },
      },
      "What the operating system reports.",
    ],
  },
};

const SERVER_ID: Described = ["string", "ID of the server."];
const SCHEDULER_TYPES: Described = [STRINGS, "The types of job that are scheduled."];

export const SCHEDULER_SETTINGS: ObjectShape = {
  name: "AgentSchedulerConfig",
  description: "The scheduler workers that a server is to run.",
  fields: { server_id: SERVER_ID, num_schedulers: ["int64", "How many."], enabled_schedulers: SCHEDULER_TYPES },
  needs: ["num_schedulers", "enabled_schedulers"],
};

const WORKER: ObjectShape = {
  name: "AgentScheduler",
  fields: {
    id: ["string", "Name of the worker."],
    enabled_schedulers: SCHEDULER_TYPES,
    started: ["time", "When the worker started."],
    status: [{ values: ["Started", "Paused"] }, "Steppe lists a worker only while it runs."],
    workload_status: [
      { values: ["Scheduling", "WaitingToDequeue", "Paused"] },
      "Whether it has an evaluation. Only Nomad pauses one.",
    ],
  },
};

export const SCHEDULERS: ObjectShape = {
  fields: { server_id: SERVER_ID, schedulers: [{ list: WORKER }, "The server's workers."] },
};

const METRIC = { Name: ["string", "Name of the metric."], Labels: [STRING_MAP, "Its labels."] } as const;
const GAUGE: ObjectShape = { name: "MetricGauge", fields: { ...METRIC, Value: ["double", "Its current value."] } };
const SAMPLED: ObjectShape = {
  name: "MetricSamples",
  description: "The values of a counter or a timer within an interval.",
  fields: {
    ...METRIC,
    Count: ["int64", "How many values."],
    Sum: ["double", "Their sum."],
    Min: ["double", "The smallest."],
    Max: ["double", "The largest."],
    Mean: ["double", "Their mean."],
    Stddev: ["double", "Their standard deviation."],
    Rate: ["double", "Their sum per second."],
  },
};

export const METRICS: ObjectShape = {
  name: "Metrics",
  description: "An agent's metrics.",
  fields: {
    Timestamp: ["string", "The time of the interval, such as `2027-01-05 06:12:15 +0000 UTC`."],
    Gauges: [{ list: GAUGE }, "Current values."],
    Points: [{ list: "struct" }, "Always empty."],
    Counters: [{ list: SAMPLED }, "Counts of events."],
    Samples: [{ list: SAMPLED }, "Durations in milliseconds."],
  },
};

const LOG_SYNC: Described = ["string", "When NATS syncs the log to disk; for a region, the weakest setting."];

const SERVER_HEALTH: ObjectShape = {
  name: "AutopilotServer",
  description: "The health of one server.",
  fields: {
    ID: SERVER_ID,
    Name: SERVER.Name,
    Address: ["string", "Its gRPC address; empty if no running server has heard of it."],
    SerfStatus: [{ values: [...SERVER.Status[0].values, "none"] }, "Its status as a member, or `none`."],
    Version: ["string", "The version of Nomad that it is compatible with."],
    Leader: ["bool", "Whether it leads the region."],
    LastContact: ["string", "The time since it was last heard, as a duration such as `12ms`."],
    LastTerm: ["int64", "Always 0."],
    LastIndex: ["int64", "The last log entry that it has applied."],
    Healthy: ["bool", "Whether it has no problem."],
    Problem: ["string", "Why it is unhealthy; empty if it is healthy."],
    LogSync: LOG_SYNC,
    LostEntries: [{ list: "IndexRange" }, "Entries that a rebuild of the log discarded, until they are acknowledged."],
    SlowDisks: [STRINGS, "Its disks that sync slowly."],
    ExpiringCertificates: [STRINGS, "Its certificates that are near their end, or are not valid now."],
    Voter: ["bool", "Always true."],
    StableSince: ["time", "When it started."],
  },
};

const REPLICA_HEALTH: ObjectShape = {
  name: "AutopilotReplica",
  of: "LogReplica",
  fields: { Healthy: ["bool", "Whether it is in contact and close to the end of the log."] },
};

const GROUP_HEALTH: ObjectShape = {
  name: "AutopilotGroup",
  of: "ReplicaGroup",
  fields: { Members: [{ list: REPLICA_HEALTH }, "The NATS nodes in the group."] },
};

const ENTERPRISE: Described = ["null", "A feature of Nomad Enterprise."];

export const AUTOPILOT_HEALTH: ObjectShape = {
  name: "AutopilotHealth",
  description: "The health of a region's servers and of its log.",
  fields: {
    Healthy: ["bool", "Whether there is a leader, and all servers and replicas are healthy."],
    FailureTolerance: ["int64", "How many more servers can fail without an outage."],
    LogSync: LOG_SYNC,
    Leader: ["string", "ID of the leader; empty if there is none."],
    Voters: [STRINGS, "IDs of all servers."],
    Servers: [{ list: SERVER_HEALTH }, "Each server's health."],
    ReadReplicas: ENTERPRISE,
    RedundancyZones: ENTERPRISE,
    LogReplicas: [{ list: REPLICA_HEALTH }, "The replicas of the log."],
    Groups: [{ list: GROUP_HEALTH }, "NATS's Raft groups, where the servers run NATS themselves."],
  },
};
