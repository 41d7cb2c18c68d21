// The job in simulations of a singleton, which runs only in the one region that holds its lease.
import { MILLISECOND } from "@steppe/model";
import { Job } from "@steppe/proto";
import { START_NS } from "../kernel/life.ts";
import { demandsOf, type Misfit } from "../workload/misfits.ts";

export const JOB_ID = "primary";
export const PERIOD_MS = 4000;

/** The parts of the job that the operator edits. */
export interface Spec {
  readonly revision: number;
  /** The job's regions. The first is the first to hold the job's lease, and so to run it. */
  readonly regions: readonly string[];
  readonly voters: readonly string[];
  /** The names of the task groups. A node fits only one instance of the group named `large`. */
  readonly groups: readonly string[];
  readonly crashes: boolean;
  readonly misfit?: Misfit | undefined;
  readonly count: number;
  readonly ttlMs: number;
}

/** The settings that are the same in all versions of the job. */
export interface Settings {
  /** How long each launch of a periodic job runs. Undefined for a service job. */
  readonly runsMs: number | undefined;
  /** How long a task takes to exit after its kill signal. Undefined if the task ignores the signal. */
  readonly exitsMs: number | undefined;
  readonly killTimeoutMs: number;
  readonly hasDeployments: boolean;
  readonly autoReverts: boolean;
  readonly movesUnhealthy: boolean;
}

export function jobOf(
  { runsMs, exitsMs, killTimeoutMs, hasDeployments, autoReverts, movesUnhealthy }: Settings,
  spec: Spec,
): Job {
  const Update = {
    MaxParallel: hasDeployments ? 1 : 0,
    MinHealthyTime: 1e9,
    HealthCheck: "task_states",
    HealthyDeadline: 10e9,
    ProgressDeadline: 45e9,
    AutoRevert: autoReverts,
  };
  const RestartPolicy = { Attempts: 1000, Interval: 3600e9, Delay: 1e9, Mode: "delay" };
  const Periodic = { Enabled: true, Spec: `*/${PERIOD_MS / 1000} * * * * * *`, SpecType: "cron", TimeZone: "UTC" };
  const flaw = runsMs === undefined ? (spec.misfit ?? (spec.crashes ? "crashes" : "")) : "";
  const task = {
    Name: "main",
    Driver: "exec",
    Config: { command: "/bin/sleep" },
    Env: {
      REVISION: String(spec.revision),
      RUNS_MS: String(runsMs ?? ""),
      EXITS_MS: String(exitsMs ?? ""),
      FLAW: flaw,
    },
    KillTimeout: killTimeoutMs * MILLISECOND,
    ...demandsOf(flaw, 100),
  };
  return Job.create({
    ID: JOB_ID,
    Name: JOB_ID,
    Datacenters: ["dc1"],
    ...(runsMs === undefined ? { Type: "service" } : { Type: "batch", Periodic }),
    Meta: {
      steppe_singleton: "true",
      steppe_failover_after: `${spec.ttlMs}ms`,
      steppe_failover_voters: spec.voters.join(","),
      ...(movesUnhealthy && runsMs === undefined && { steppe_failover_unhealthy: "true" }),
    },
    Multiregion: { Regions: spec.regions.map((Name) => ({ Name, Count: spec.count })) },
    TaskGroups: spec.groups.map((Name) => ({
      Name,
      Count: Name === "large" ? 2 : 0,
      ...(runsMs === undefined && { Update, RestartPolicy }),
      Tasks: [Name === "large" ? { ...task, Resources: { CPU: 3000, MemoryMB: 64 } } : task],
    })),
  });
}

export function revisionOf(job: Job): number {
  return Number(job.TaskGroups[0]?.Tasks[0]?.Env.REVISION);
}

/** Whether this version of the job crashes or fits no node. */
export function isFlawed(job: Job): boolean {
  return Boolean(job.TaskGroups[0]?.Tasks[0]?.Env.FLAW);
}

/**
 * Whether this version's tasks crash. Narrower than `isFlawed`: a version whose main group fits no node may still run
 * its `large` group.
 */
export function crashes(job: Job): boolean {
  return job.TaskGroups[0]?.Tasks[0]?.Env.FLAW === "crashes";
}

/**
 * A launch's scheduled time since the start of the simulation. Rounded down to the period, because a catch-up launch
 * may have a later second in its ID.
 */
export function launchMs({ ID }: Job): number {
  const ms = Number(ID.split("-").at(-1)) * 1000 - START_NS / MILLISECOND;
  return ms - (ms % PERIOD_MS);
}
