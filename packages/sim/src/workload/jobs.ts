import { type DeepPartial, Job } from "@steppe/proto";
import type { SeededRandom } from "../kernel/random.ts";

/** An allocation takes so little that a region's nodes have room for all jobs' counts even when one node is lost. */
const TASK = { Name: "main", Driver: "exec", Resources: { CPU: 250, MemoryMB: 64 } };

const QUICK_RESCHEDULE = { Attempts: 0, Delay: 5e9, DelayFunction: "constant", Unlimited: true };

/** More than a record of the simulated log takes, so that such a job goes into it in pieces. */
const LARGE = [70_000, 200_000] as const;

/** A service job that carries `mark`; others differ from it in more than the mark. */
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

/** Seconds between its launches. */
export const PERIOD_S = 5;

export function periodicJob(region: string, id: string, mark: string): Job {
  return Job.create({
    ...common(region, id, mark),
    ...batch(1, 1),
    Periodic: { Enabled: true, Spec: `*/${PERIOD_S} * * * * * *`, SpecType: "cron", TimeZone: "UTC" },
  });
}

/** One job of each type, with what hangs on a job: a deployment, services, ports and evaluations that wait. */
export function lastJobs(region: string, random: SeededRandom): Job[] {
  return ["service", "batch", "system", "sysbatch"].map((Type) => {
    const ID = `last-${Type}`;
    const isLong = Type === "service" || Type === "system";
    const group = {
      Name: "last",
      // Some have no room, or take that of others.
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
