// Shared test fixtures: jobs, allocations and a silent logger.
import { deriveId, type Random, silentLogger } from "@steppe/model";
import { AssignedAllocation, Job, Task, TaskGroup } from "@steppe/proto";
import { seededRandom } from "@steppe/runtime/internal";
import type { StartRequest, TaskContext } from "../drivers/driver.ts";

export const silent = silentLogger;

/** Lease dependencies for runners whose job is not a singleton. */
export const noLeases = { renewLease: () => Promise.reject(new Error("no servers")), uptimeMs: () => 0, startedMs: 0 };

/** Task "t" of allocation "a", all of whose directories are `dir`. */
export function contextOf(dir: string, fields: Partial<TaskContext>): TaskContext {
  return {
    allocId: "a",
    taskName: "t",
    attempt: 0,
    taskDir: dir,
    sharedDir: dir,
    logsDir: dir,
    supervisorDir: dir,
    hasSiblings: false,
    mounts: [],
    env: {},
    variables: {},
    config: {},
    logs: { disabled: false, filesMax: 1, fileBytesMax: 1000 },
    user: "",
    resources: { cpuMhz: 100, cores: [], memoryMb: 64, memoryMaxMb: 0 },
    ports: [],
    node: { id: "n", name: "n1" },
    network: undefined,
    ...fields,
  };
}

/** A start request that is never aborted. */
export const startRequest = (note: StartRequest["note"] = () => undefined): StartRequest => ({
  signal: new AbortController().signal,
  note,
});

/** Seeded IDs and bytes, but a constant `fraction`, so that a test knows each jittered delay. */
export function fixedJitter(fraction = 0): Random {
  return { ...seededRandom(1), fraction: () => fraction };
}

/** A group "web" of the given tasks; unnamed ones are called "main". */
export function jobOf(tasks: readonly Partial<Task>[], job: Partial<Job> = {}, group: Partial<TaskGroup> = {}): Job {
  return Job.create({
    ID: "example",
    Name: "example",
    Namespace: "default",
    Type: "service",
    TaskGroups: [
      TaskGroup.create({
        Name: "web",
        RestartPolicy: { Attempts: 0 },
        Tasks: tasks.map((task) => Task.create({ Name: "main", Driver: "mock_driver", ...task })),
        ...group,
      }),
    ],
    ...job,
  });
}

export function assignedTo(job: Job, n = 0, fields: Partial<AssignedAllocation> = {}): AssignedAllocation {
  return AssignedAllocation.create({
    ID: deriveId(new Uint8Array(16).fill(9), n),
    Namespace: job.Namespace,
    JobID: job.ID,
    JobVersion: job.Version,
    TaskGroup: "web",
    Name: `${job.ID}.web[${n}]`,
    NameIndex: n,
    DesiredStatus: "run",
    ClientStatus: "pending",
    AllocModifyIndex: 10,
    ...fields,
  });
}
