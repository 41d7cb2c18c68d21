import { MILLISECOND } from "@steppe/model";
import type { ServerConfig, ServerSettings } from "@steppe/server";
import { defaultAutopilotConfiguration, defaultSchedulerConfiguration } from "@steppe/state";
import type { Checks } from "./checks.ts";
import { DEFAULTS } from "./defaults.ts";
import { type JoinOptions, joinAddresses } from "./join.ts";
import type { FileOptions } from "./options.ts";

type ServerOptions = NonNullable<FileOptions["server"]>;

// With a shorter leader lease, a slow log append would be mistaken for a dead leader.
const LEASE_TTL_MS_MIN = 200;
const PRIORITY_MAX = 32_766;

export function compileServer(options: ServerOptions, enabled: boolean, checks: Checks): ServerConfig {
  const base = DEFAULTS.server;
  return {
    enabled,
    join: joinAddresses(options as JoinOptions, "server", checks),
    heartbeatGraceMs: checks.durationMs("server.heartbeat_grace", options.heartbeat_grace ?? base.heartbeatGraceMs, 0),
    minHeartbeatTtlMs: checks.durationMs(
      "server.min_heartbeat_ttl",
      options.min_heartbeat_ttl ?? base.minHeartbeatTtlMs,
      1,
    ),
    maxHeartbeatsPerSecond: positive(
      "server.max_heartbeats_per_second",
      options.max_heartbeats_per_second ?? base.maxHeartbeatsPerSecond,
      checks,
    ),
    failoverHeartbeatTtlMs: checks.durationMs(
      "server.failover_heartbeat_ttl",
      options.failover_heartbeat_ttl ?? base.failoverHeartbeatTtlMs,
      1,
    ),
    leaseTtlMs: checks.durationMs("server.lease_ttl", options.lease_ttl ?? base.leaseTtlMs, LEASE_TTL_MS_MIN),
    evalNackTimeoutMs: checks.durationMs(
      "server.eval_nack_timeout",
      options.eval_nack_timeout ?? base.evalNackTimeoutMs,
      1,
    ),
    evalDeliveryLimit: checks.atLeast(
      "server.eval_delivery_limit",
      options.eval_delivery_limit ?? base.evalDeliveryLimit,
      1,
    ),
    numSchedulers: checks.between("server.num_schedulers", options.num_schedulers ?? base.numSchedulers, 0, 64),
    enabledSchedulers: enabledSchedulers(options, checks),
    defaultSchedulerConfig: schedulerConfig(options, checks),
    ...priorities(options, checks),
    jobMaxCount: checks.atLeast("server.job_max_count", options.job_max_count ?? base.jobMaxCount, 0),
    jobMaxSourceBytes: sourceBytes(options.job_max_source_size, checks),
    gc: gc(options, checks),
    introduction: introduction(options, checks),
    snapshotEntries: checks.atLeast("server.snapshot_entries", options.snapshot_entries ?? base.snapshotEntries, 1),
    snapshotBytes: checks.atLeast("server.snapshot_bytes", options.snapshot_bytes ?? base.snapshotBytes, 1),
    snapshotAgeMs: checks.durationMs("server.snapshot_age", options.snapshot_age ?? base.snapshotAgeMs, 1000),
    warmUpMs: checks.durationMs("server.warm_up", options.warm_up ?? base.warmUpMs, 0),
    durability: checks.oneOf("server.durability", options.durability ?? base.durability, [
      "majority",
      "journal",
      "log",
    ]),
    bootstrapExpect:
      options.bootstrap_expect === undefined || options.bootstrap_expect === 0
        ? undefined
        : checks.between("server.bootstrap_expect", options.bootstrap_expect, 1, 99),
    regionSize:
      options.region_size === undefined ? undefined : checks.atLeast("server.region_size", options.region_size, 1),
  };
}

export function compileAutopilot(options: FileOptions["autopilot"], checks: Checks): ServerSettings["autopilot"] {
  if (options === undefined) return undefined;
  const base = defaultAutopilotConfiguration();
  const count = (name: "max_trailing_logs" | "min_quorum", otherwise: number) =>
    checks.between(`autopilot.${name}`, options[name] ?? otherwise, 0, 2 ** 31 - 1);
  const nanoseconds = (name: "last_contact_threshold" | "server_stabilization_time", otherwise: number) =>
    Math.round(checks.durationMs(`autopilot.${name}`, options[name] ?? otherwise / MILLISECOND, 0) * MILLISECOND);
  return {
    ...base,
    CleanupDeadServers: options.cleanup_dead_servers ?? base.CleanupDeadServers,
    LastContactThreshold: nanoseconds("last_contact_threshold", base.LastContactThreshold),
    MaxTrailingLogs: count("max_trailing_logs", base.MaxTrailingLogs),
    MinQuorum: count("min_quorum", base.MinQuorum),
    ServerStabilizationTime: nanoseconds("server_stabilization_time", base.ServerStabilizationTime),
  };
}

/** Caps the size at what fits in a log entry. A larger value is not an error: files written for Nomad may set one. */
function sourceBytes(size: string | undefined, checks: Checks): number {
  const most = DEFAULTS.server.jobMaxSourceBytes;
  return size === undefined ? most : Math.min(checks.bytes("server.job_max_source_size", size), most);
}

function gc(options: ServerOptions, checks: Checks): ServerConfig["gc"] {
  const base = DEFAULTS.server.gc;
  const duration = (name: keyof ServerOptions & `${string}_gc_${string}`, otherwise: number, least = 0) =>
    checks.durationMs(`server.${name}`, (options[name] as number | undefined) ?? otherwise, least);
  return {
    intervalMs: duration("job_gc_interval", base.intervalMs, 1),
    jobMs: duration("job_gc_threshold", base.jobMs),
    evaluationMs: duration("eval_gc_threshold", base.evaluationMs),
    batchEvaluationMs: duration("batch_eval_gc_threshold", base.batchEvaluationMs),
    deploymentMs: duration("deployment_gc_threshold", base.deploymentMs),
    nodeMs: duration("node_gc_threshold", base.nodeMs),
  };
}

function introduction(
  { client_introduction: options = {} }: ServerOptions,
  checks: Checks,
): ServerConfig["introduction"] {
  const base = DEFAULTS.server.introduction;
  const path = "server.client_introduction";
  const defaultTtlMs = checks.durationMs(
    `${path}.default_identity_ttl`,
    options.default_identity_ttl ?? base.defaultTtlMs,
    1,
  );
  const enforcement = options.enforcement ?? base.enforcement;
  return {
    enforcement: checks.oneOf(`${path}.enforcement`, enforcement, ["none", "warn", "strict"]),
    defaultTtlMs,
    maxTtlMs: checks.durationMs(`${path}.max_identity_ttl`, options.max_identity_ttl ?? base.maxTtlMs, defaultTtlMs),
  };
}

function positive(path: string, value: number, checks: Checks): number {
  return value > 0 ? value : checks.refuse(path, `must be above 0, not ${value}`);
}

function enabledSchedulers(options: ServerOptions, checks: Checks): ServerConfig["enabledSchedulers"] {
  const all = DEFAULTS.server.enabledSchedulers;
  const path = "server.enabled_schedulers";
  // `_core` is Nomad's garbage collection scheduler. It is ignored, because Steppe's GC uses no evaluations.
  const listed = (options.enabled_schedulers ?? all).filter((type) => type !== "_core");
  return [...new Set(listed.map((type) => checks.oneOf(path, type, all)))];
}

/** As in Nomad, the block replaces the defaults as a whole: even system jobs preempt only if it says so. */
function schedulerConfig(
  { default_scheduler_config: options }: ServerOptions,
  checks: Checks,
): ServerConfig["defaultSchedulerConfig"] {
  if (options === undefined) return undefined;
  const { preemption_config: preemption = {} } = options;
  const path = "server.default_scheduler_config";
  if (options.memory_oversubscription_enabled === false) {
    const advice =
      "a task's memory_max always applies. Remove the option, and memory_max from jobs that must not have it";
    checks.refuse(`${path}.memory_oversubscription_enabled`, `cannot be false: ${advice}`);
  }
  return {
    ...defaultSchedulerConfiguration(),
    SchedulerAlgorithm: checks.oneOf(`${path}.scheduler_algorithm`, options.scheduler_algorithm ?? "binpack", [
      "binpack",
      "spread",
    ]),
    MemoryOversubscriptionEnabled: options.memory_oversubscription_enabled ?? false,
    RejectJobRegistration: options.reject_job_registration ?? false,
    PauseEvalBroker: options.pause_eval_broker ?? false,
    PreemptionConfig: {
      SystemSchedulerEnabled: preemption.system_scheduler_enabled ?? false,
      SysBatchSchedulerEnabled: preemption.sysbatch_scheduler_enabled ?? false,
      BatchSchedulerEnabled: preemption.batch_scheduler_enabled ?? false,
      ServiceSchedulerEnabled: preemption.service_scheduler_enabled ?? false,
    },
  };
}

function priorities(
  options: ServerOptions,
  checks: Checks,
): Pick<ServerConfig, "jobDefaultPriority" | "jobMaxPriority"> {
  const jobMaxPriority = checks.between(
    "server.job_max_priority",
    options.job_max_priority ?? DEFAULTS.server.jobMaxPriority,
    DEFAULTS.server.jobMaxPriority,
    PRIORITY_MAX,
  );
  const jobDefaultPriority = checks.between(
    "server.job_default_priority",
    options.job_default_priority ?? DEFAULTS.server.jobDefaultPriority,
    DEFAULTS.server.jobDefaultPriority,
    jobMaxPriority - 1,
  );
  return { jobDefaultPriority, jobMaxPriority };
}
