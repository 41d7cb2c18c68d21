import { mockJob, mockNode } from "@steppe/model/internal";
import { DisconnectStrategy, type Job } from "@steppe/proto";
import { jobKey } from "@steppe/state";
import { describe, expect, test } from "vitest";
import { silentStatus } from "../heartbeat/decide.ts";
import { decideDrains } from "./decide.ts";

const NOW = 1e18;
const DRAINED = "node-a";

interface Shape {
  readonly count: number;
  /** The extra count that this region runs to cover for other regions. */
  readonly extra?: number;
  readonly maxParallel: number;
  /** One letter per allocation on the drained node or elsewhere: h(ealthy), u(nhealthy), ? (unknown) or m(igrating). */
  readonly here: string;
  readonly elsewhere: string;
}

function viewOf({ count, extra = 0, maxParallel, here, elsewhere }: Shape, forceDeadline = 0) {
  const job = mockJob({ ID: "web" });
  for (const group of job.TaskGroups) {
    group.Count = count;
    if (group.Migrate !== undefined) group.Migrate.MaxParallel = maxParallel;
  }
  const all = [...here].map((it, n) => allocationOf(job, it, n, DRAINED));
  all.push(...[...elsewhere].map((it, n) => allocationOf(job, it, here.length + n, "node-b")));
  const strategy = { Deadline: forceDeadline, IgnoreSystemJobs: false, ForceDeadline: forceDeadline, StartedAt: 1 };
  const node = { ...mockNode({ ID: DRAINED }), DrainStrategy: strategy };
  const jobView = { job, allocations: new Set(all) };
  return {
    nodes: {
      get: (id: string) => (id === DRAINED ? node : undefined),
      allocationsOf: (id: string) => new Set(all.filter(({ NodeID }) => NodeID === id)),
    },
    jobs: { get: () => jobView },
    failovers: new Map([[jobKey("default", "web"), { Extra: [{ Name: "web", Count: extra }] }]]),
  } as never;
}

function allocationOf(job: Job, health: string, n: number, NodeID: string) {
  const Healthy = { h: true, m: true, u: false }[health];
  return {
    ID: `${n}`,
    NameIndex: n,
    NodeID,
    Job: job,
    JobID: job.ID,
    Namespace: "default",
    TaskGroup: "web",
    terminal: false,
    clientTerminal: false,
    ClientStatus: "running",
    Migrate: health === "m",
    DeploymentStatus: { Healthy },
  };
}

const migrated = (shape: Shape, deadline = 0) => decideDrains(viewOf(shape, deadline), [DRAINED], NOW).migrate;

describe("drain pace: min(candidates, healthy - (count - max_parallel))", () => {
  test.each([
    ["max_parallel 1 migrates one healthy allocation", 4, 1, "hh", "hh", ["0"]],
    ["max_parallel 2 migrates two healthy allocations", 4, 2, "hhh", "h", ["0", "1"]],
    ["a large max_parallel migrates all allocations", 4, 9, "hh", "hh", ["0", "1"]],
    ["a migration in progress holds back the next", 4, 1, "mh", "hh", []],
    ["a replacement of unknown health holds back the next migration", 4, 1, "h", "hh?", []],
    ["a healthy replacement allows the next migration", 4, 1, "h", "hhh", ["0"]],
    ["healthy allocations above the count allow more migrations", 2, 1, "hh", "h", ["0", "1"]],
    ["max_parallel 0 migrates nothing", 2, 0, "h", "h", []],
    ["an unhealthy allocation migrates immediately", 4, 1, "hu", "h?", ["1"]],
    ["an allocation of unknown health does not migrate yet", 4, 1, "?", "hhh", []],
  ])("%s", (_, count, maxParallel, here, elsewhere, expected) => {
    expect(migrated({ count, maxParallel, here, elsewhere })).toEqual(expected);
  });

  test("the count includes allocations that cover for other regions", () => {
    expect(migrated({ count: 2, extra: 2, maxParallel: 1, here: "hhh", elsewhere: "h" })).toEqual(["0"]);
  });

  test("all allocations migrate at the deadline, but not just before it", () => {
    const shape = { count: 4, maxParallel: 1, here: "hh?", elsewhere: "hh" };
    expect(migrated(shape, NOW)).toEqual(["0", "1", "2"]);
    expect(migrated(shape, NOW + 1e9)).toEqual(["0"]);
  });
});

test("a silent node is disconnected if it runs an allocation with lost_after, and otherwise down", () => {
  const job = mockJob();
  const on = (ClientStatus: string, LostAfter: number | undefined, terminal = false) => {
    const groups = job.TaskGroups.map((it) => ({ ...it, Disconnect: DisconnectStrategy.create({ LostAfter }) }));
    const allocation = { ClientStatus, TaskGroup: "web", Job: { ...job, TaskGroups: groups }, terminal };
    return silentStatus({ allocationsOf: () => new Set([allocation as never]) }, "n");
  };
  expect([on("running", 60e9), on("unknown", 60e9)]).toEqual(["disconnected", "disconnected"]);
  expect([on("pending", 60e9), on("running", undefined), on("running", 60e9, true)]).toEqual(["down", "down", "down"]);
});
