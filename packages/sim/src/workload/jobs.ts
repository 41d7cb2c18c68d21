import { type DeepPartial, Job } from "@steppe/proto";
import type { SeededRandom } from "../kernel/random.ts";

/** Small enough that all jobs fit on a region's nodes, even when one node is lost. */
const TASK = { Name: "main", Driver: "exec", Resources: { CPU: 250, MemoryMB: 64 } };

const QUICK_RESCHEDULE = { Attempts: 0, Delay: 5e9, DelayFunction: "constant", Unlimited: true };

/** Job sizes in bytes that exceed one record of the simulated log, so that the command is split into chunks. */
const LARGE = [70_000, 200_000] as const;

/** A service job of random count, size and update strategy. `mark`, in its meta, identifies this write in checks. */
export function serviceJob(region: string, id: string, mark: string, random: SeededRandom): Job {
  const text = random.chance(0.05) ? "x".repeat(random.between(...LARGE)) : "";
  return Job.create({
    ...common(region, id, mark),
    Meta: { mark, text },
    Type: "service",
    TaskGroups: [
      {
        Name: "web",
        Count: 1 + random.below(4),
        Networks: [{ Mode: "host", DynamicPorts: [{ Label: "http" }] }],
        ReschedulePolicy: QUICK_RESCHEDULE,
        ...(random.chance(0.4) && { Update: { MaxParallel: 1, MinHealthyTime: 1e8, HealthCheck: "task_states" } }),
        Tasks: [{ ...TASK, Config: { command: "/bin/sleep" } }],
      },
    ],
  });
}

/** A batch job whose tasks end by themselves. */
export function batchJob(region: string, id: string, mark: string, random: SeededRandom): Job {
  return Job.create({
    ...common(region, id, mark),
    ...batch(1 + random.below(3), 1 + random.below(4)),
  });
}

/** The seconds between two launches of the periodic job. */
export const PERIOD_S = 5;

export function periodicJob(region: string, id: string, mark: string): Job {
  return Job.create({
    ...common(region, id, mark),
    ...batch(1, 1),
    Periodic: { Enabled: true, Spec: `*/${PERIOD_S} * * * * * *`, SpecType: "cron", TimeZone: "UTC" },
  });
}

/**
 * One job of each type, registered just before a run ends by stopping all jobs. They create deployments, services,
 * ports and blocked evaluations, which must then be cleaned up.
 */
export function lastJobs(region: string, random: SeededRandom): Job[] {
  return ["service", "batch", "system", "sysbatch"].map((Type) => {
    const ID = `last-${Type}`;
    const isLong = Type === "service" || Type === "system";
    const group = {
      Name: "last",
      // Some of these allocations do not fit, or preempt others.
      Count: Type.startsWith("sys") ? 1 : 1 + random.below(6),
      Networks: [{ Mode: "host", DynamicPorts: [{ Label: "http" }] }],
      Services: [{ Name: ID, PortLabel: "http", Provider: "nomad" }],
      ...(isLong && random.chance(0.5) && { Disconnect: { LostAfter: 3600e9, Replace: random.chance(0.5) } }),
      Tasks: [{ ...TASK, Config: { command: "/bin/sleep", ...(!isLong && { run_for: "2s" }) } }],
    };
    const Priority = Type === "system" ? 90 : 50;
    return Job.create({ Region: region, ID, Name: ID, Datacenters: ["dc1"], Type, Priority, TaskGroups: [group] });
  });
}

function batch(count: number, seconds: number): DeepPartial<Job> {
  return {
    Type: "batch",
    TaskGroups: [
      {
        Name: "work",
        Count: count,
        ReschedulePolicy: QUICK_RESCHEDULE,
        Tasks: [{ ...TASK, Config: { command: "/bin/date", run_for: `${seconds}s` } }],
      },
    ],
  };
}

function common(region: string, id: string, mark: string): DeepPartial<Job> {
  return { Region: region, ID: id, Name: id, Datacenters: ["dc1"], Meta: { mark } };
}
