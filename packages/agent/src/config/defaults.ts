import type { Durability, SchedulerType } from "@steppe/server";
import type { LogLevel } from "./config.ts";

/** Defaults for options that no file or flag sets. Where Nomad has the option, a value without a comment is Nomad's. */
export const DEFAULTS = {
  region: "global",
  datacenter: "dc1",
  httpPort: 4646,
  rpcPort: 4647,
  serfPort: 4648,
  logLevel: "info" as LogLevel,
  httpConnsPerClientMax: 100,
  enableDebug: false,
  corsMaxAgeMs: 600_000,
  consulAddress: "127.0.0.1:8500",
  vaultAddress: "https://vault.service.consul:8200",
  vaultJwtPath: "jwt-nomad",
  server: {
    heartbeatGraceMs: 10_000,
    minHeartbeatTtlMs: 10_000,
    maxHeartbeatsPerSecond: 50,
    failoverHeartbeatTtlMs: 300_000,
    // The leader renews its lease every second, so two renewals may be lost. If the leader dies, scheduling pauses for
    // at most 3 s.
    leaseTtlMs: 3_000,
    evalNackTimeoutMs: 60_000,
    evalDeliveryLimit: 3,
    // Scheduling is synchronous and single-threaded, so a second worker in the same process would gain nothing.
    numSchedulers: 1,
    enabledSchedulers: ["service", "batch", "system", "sysbatch"] as readonly SchedulerType[],
    jobDefaultPriority: 50,
    jobMaxPriority: 100,
    jobMaxCount: 50_000,
    // One log entry holds both the job and its source, and NATS limits a message to 1 MiB by default.
    jobMaxSourceBytes: 700_000,
    // At a few thousand entries per second, replaying this many takes seconds, and snapshots stay seconds apart.
    snapshotEntries: 20_000,
    gc: {
      intervalMs: 300_000,
      jobMs: 4 * 3_600_000,
      evaluationMs: 3_600_000,
      batchEvaluationMs: 24 * 3_600_000,
      deploymentMs: 3_600_000,
      nodeMs: 24 * 3_600_000,
    },
    introduction: { enforcement: "none" as "none" | "warn" | "strict", defaultTtlMs: 300_000, maxTtlMs: 1_800_000 },
    snapshotBytes: 64 * 1024 * 1024,
    snapshotAgeMs: 3_600_000,
    durability: "majority" as Durability,
    warmUpMs: 0,
  },
  client: {
    nodePool: "default",
    maxKillTimeoutMs: 30_000,
    drainDeadlineMs: 3_600_000,
    dynamicPortMin: 20_000,
    dynamicPortMax: 32_000,
    // Debian's package installs the CNI plugins in /usr/lib/cni.
    cniPath: "/opt/cni/bin:/usr/lib/cni",
    cniConfigDir: "/opt/cni/config",
    gcIntervalMs: 60_000,
    gcDiskUsageThreshold: 80,
    gcInodeUsageThreshold: 70,
    gcMaxAllocs: 50,
  },
  federation: { memoryBytes: 2 ** 30, relay: false },
  acl: { tokenMinTtlMs: 60_000, tokenMaxTtlMs: 24 * 3_600_000, tokenGcMs: 3_600_000 },
  keyring: { rotationMs: 720 * 3_600_000, gcMs: 3_600_000 },
} as const;

/** Overrides for `-dev`: allow raw_exec, and keep finished allocations longer. */
export const DEV_DEFAULTS = {
  // Unlimited, because a developer's tests and benchmarks all connect from one address.
  httpConnsPerClientMax: 0,
  enableDebug: true,
  logLevel: "debug" as LogLevel,
  clientOptions: { "driver.raw_exec.enable": "true" },
  gcIntervalMs: 600_000,
  // A developer's disk is often nearly full, and that must not trigger the GC of allocations that just finished.
  gcDiskUsageThreshold: 99,
  gcInodeUsageThreshold: 99,
} as const;
