// The job of a failover run: converts `Spec`, the parts that the simulated operator edits, to a `Job` and back.
import { MILLISECOND, parseDuration } from "@steppe/model";
import { Job, TaskGroup } from "@steppe/proto";
import { demandsOf, type Misfit } from "../workload/misfits.ts";
import type { Flaw } from "../world/task-node.ts";

export const JOB_ID = "web";
/**
 * The job's two task groups, which the checks track separately. `main` always exists, but can be renamed. `side` can be
 * added or removed.
 */
export type Group = "main" | "side";
export const TASK_CPU = 250;

/** The settings that are the same in all versions of the job. */
export interface Settings {
  readonly standby: string | undefined;
  readonly afterMs: number;
  readonly movesUnhealthy: boolean;
  /** `at once`: without deployments. `in turn`: one region at a time. `canary`: the same, with canaries. */
  readonly rollout: "at once" | "rolling" | "in turn" | "canary";
  readonly minHealthyMs: number;
  /** Whether a task that keeps crashing fails its allocation, which is then rescheduled. */
  readonly givesUp: boolean;
  readonly autoReverts: boolean;
  /** This field and the next two are optional because older recorded plans lack them. */
  readonly onFailure?: "" | "fail_all" | "fail_local";
  readonly lacksFailover?: boolean;
  readonly progressDeadlineMs?: number;
}

/** The parts of the job that the operator edits. */
export interface Spec {
  /** The task's revision. Each update of the task gets a higher number. */
  readonly revision: number;
  readonly flaw: Flaw | Misfit | "";
  /** The names of the job's task groups. */
  readonly groups: readonly string[];
  /**
   * The count of each of the job's regions, in rollout order. A standby region normally runs nothing: its count only
   * weights its share of a lost region's instances.
   */
  readonly counts: Readonly<Record<string, number>>;
  readonly failbackMs: number;
}

const SHARED_DB = "shared";

/** The value of the meta key `db` in a region. Some regions override the job's value. */
export function dbOf(region: string): string {
  return ["eu", "ap"].includes(region) ? region : SHARED_DB;
}

export function jobOf(settings: Settings, spec: Spec): Job {
  const { standby, afterMs, movesUnhealthy, onFailure: OnFailure = "", lacksFailover } = settings;
  const failover = {
    steppe_failover_after: `${afterMs}ms`,
    steppe_failback_after: `${spec.failbackMs}ms`,
    ...(standby !== undefined && { steppe_failover_standby: standby }),
    ...(movesUnhealthy && { steppe_failover_unhealthy: "true" }),
  };
  const Regions = Object.entries(spec.counts).map(([Name, Count]) => ({
    Name,
    Count,
    Meta: dbOf(Name) === SHARED_DB ? {} : { db: dbOf(Name) },
  }));
  return Job.create({
    ID: JOB_ID,
    Name: JOB_ID,
    Type: "service",
    Datacenters: ["dc1"],
    Meta: { db: SHARED_DB, ...(!lacksFailover && failover) },
    Multiregion: { Regions, Strategy: { MaxParallel: Number(takesTurns(settings)), OnFailure } },
    TaskGroups: spec.groups.map((name) => groupOf(name, settings, spec)),
  });
}

export function takesTurns({ rollout }: Settings): boolean {
  return rollout === "in turn" || rollout === "canary";
}

export function kindOf(groupName: string): Group {
  return groupName === "side" ? "side" : "main";
}

function groupOf(
  Name: string,
  { rollout, minHealthyMs, givesUp, autoReverts, progressDeadlineMs = autoReverts ? 25_000 : 60_000 }: Settings,
  { revision, flaw }: Spec,
): TaskGroup {
  const check = { Type: "tcp", Interval: 1e9, Timeout: 1e9 };
  return TaskGroup.create({
    Name,
    Count: 0,
    Update: {
      MaxParallel: rollout === "at once" ? 0 : 1,
      Canary: rollout === "canary" ? 1 : 0,
      MinHealthyTime: minHealthyMs * MILLISECOND,
      HealthyDeadline: 15e9,
      ProgressDeadline: progressDeadlineMs * MILLISECOND,
      AutoRevert: autoReverts,
    },
    RestartPolicy: { Attempts: givesUp ? 1 : 20, Interval: 60e9, Delay: 1e9, Mode: givesUp ? "fail" : "delay" },
    ReschedulePolicy: { Unlimited: true, Delay: 5e9, DelayFunction: "constant" },
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: JOB_ID, Provider: "nomad", PortLabel: "http", Checks: [check] }],
    Tasks: [
      {
        Name: "main",
        Driver: "exec",
        Config: { command: "/bin/sleep" },
        Env: { REVISION: String(revision), FLAW: flaw },
        ...demandsOf(flaw, TASK_CPU),
      },
    ],
  });
}

export function specOf(job: Job): Spec {
  return {
    revision: revisionOf(job),
    flaw: (job.TaskGroups[0]?.Tasks[0]?.Env.FLAW ?? "") as Spec["flaw"],
    groups: job.TaskGroups.map(({ Name }) => Name),
    counts: Object.fromEntries(job.Multiregion?.Regions.map(({ Name, Count }) => [Name, Count ?? 1]) ?? []),
    failbackMs: (parseDuration(job.Meta.steppe_failback_after ?? "") ?? 0) / MILLISECOND,
  };
}

export function revisionOf(job: Job): number {
  return Number(job.TaskGroups[0]?.Tasks[0]?.Env.REVISION);
}
