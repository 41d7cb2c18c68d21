// Garbage collection changes no decision, and yet keeps the state bounded.
import { runs } from "@steppe/runtime/internal";
import { isOpen, type JobView } from "@steppe/state";
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Garbage } from "../../../packages/leader/src/gc/decide.ts";
import { type History, histories, type Kind, kinds, type Spec, type Step } from "./histories.ts";
import { Region } from "./region.ts";

/** The manual's rule for whole jobs. */
function mayGo({ job, versions }: JobView): boolean {
  const isDone = job.Stop || job.Type.endsWith("batch");
  return job.Status === "dead" && isDone && !versions.some(({ VersionTag }) => VersionTag);
}

/** Plays the history in a region that collects, and in one that loses only the same whole jobs and nodes. */
function compare(kind: Kind, { spec, steps }: History): void {
  const [collecting, keeping] = [new Region(kind, spec), new Region(kind, spec)];
  let scanned: Garbage | undefined;
  for (const step of steps) {
    const [name] = step;
    if (name === "scan") scanned = collecting.scan(true);
    if (name === "collect" || name === "system gc") {
      const garbage = scanned ?? collecting.scan(name === "system gc");
      scanned = undefined;
      const staying = [...collecting.state.jobs.byKey.values()].filter((it) => !mayGo(it));
      collecting.collect(garbage);
      keeping.collect({ Jobs: garbage.Jobs, NodeIDs: garbage.NodeIDs });
      expect(staying.map(({ key }) => key).filter((key) => !collecting.state.jobs.byKey.has(key))).toEqual([]);
    }
    collecting.play(step);
    keeping.play(step);
    expect(collecting.decisions()).toEqual(keeping.decisions());
  }
}

/** More than any of these jobs needs, and fewer than one record in each round. */
const RECORDS_MAX = 30;
const ROUNDS = 40;

function repeat(kind: Kind, { spec, steps }: History): void {
  const region = new Region(kind, spec);
  for (let round = 0; round < ROUNDS; round++) {
    for (const step of steps) region.play(step);
    region.react();
    region.collect(region.scan(true));
  }
  // An allocation stays until the evaluation that it waits for is due.
  region.play(["wait minutes", 90]);
  region.react();
  region.collect(region.scan(true));
  const { jobs, evaluations, deployments } = region.state;
  // Each child has its own records.
  const closed = [...evaluations.byId.values()].filter((it) => !isOpen(it));
  for (const { job, allocations } of jobs.byKey.values()) {
    expect(allocations.size, "allocations").toBeLessThan(RECORDS_MAX);
    expect(closed.filter((it) => it.JobID === job.ID).length, "evaluations").toBeLessThan(RECORDS_MAX);
  }
  expect([...jobs.byKey.values()].filter((it) => it.job.Status === "dead").length, "jobs").toBeLessThan(RECORDS_MAX);
  expect(deployments.byId.size, "deployments").toBeLessThan(RECORDS_MAX);
}

describe.each(kinds)("%s job", (kind) => {
  test("a collection at any point changes no decision", () => {
    fc.assert(
      fc.property(histories(kind, 40), (it) => compare(kind, it)),
      { numRuns: runs(20) },
    );
  });

  test("a history that repeats leaves a bounded number of records", () => {
    fc.assert(
      fc.property(histories(kind, 6), (it) => repeat(kind, it)),
      { numRuns: runs(2) },
    );
  });
});

const PLAIN: Spec = {
  command: "run",
  priority: 50,
  count: 1,
  groups: ["a"],
  reschedule: "never",
  update: "rolling",
  disconnect: "lost",
  isLarge: false,
  hasStickyVolume: false,
};
const GC: Step = ["system gc", 0];
const EVALUATE: Step = ["evaluate", 0];
const TURN: Step = ["take turn", 0];

test("failures whose names promoted canaries have taken do not pile up", () => {
  const steps = ["run again", "run"].flatMap((command): Step[] => [
    ["task fails", 0],
    ["change", { command } as Partial<Spec>],
  ]);
  repeat("service", { spec: { ...PLAIN, count: 2, update: "auto promote" }, steps });
});

// The shortest history for each kind of needed record. A few random histories would miss the rare ones.
test.each<[string, Kind, Partial<Spec>, Step[]]>([
  ["a failed update", "service", { count: 3 }, [["change", { command: "exit 1" }], GC, EVALUATE]],
  ["spent attempts", "service", {}, [["task fails", 0], GC, EVALUATE]],
  ["spent attempts of a stopped job", "service", {}, [["task fails", 0], ["tag", 0], ["stop", 0], GC, ["run", 0]]],
  [
    "the wait for a lost node to stop its task",
    "service",
    { disconnect: "stops", count: 2 },
    [["node down", 0], GC, EVALUATE],
  ],
  [
    "the attempts before a node stopped the task",
    "service",
    { reschedule: "once" },
    [["task fails", 0], ["wait minutes", 1], ["stall", 0], ["node stops task", 0], GC, EVALUATE],
  ],
  ["the reports of health that were seen", "service", { update: "canary" }, [["change", { command: "run again" }], GC]],
  [
    "the sticky volume of a stopped job",
    "service",
    { hasStickyVolume: true, count: 3 },
    [["node up", 2], ["tag", 0], ["stop", 0], GC, ["run", 0]],
  ],
  [
    "the sticky volumes of a group with count 0",
    "service",
    { hasStickyVolume: true, count: 3 },
    [["node up", 2], ["scale", 0], GC, ["scale", 3]],
  ],
  ["finished work", "batch", {}, [["task exits", 0], ["tag", 0], GC, EVALUATE]],
  [
    "work that a drain has ended",
    "batch",
    { count: 2, command: "hang" },
    [["drain", 0], ["wait minutes", 15], GC, EVALUATE],
  ],
  [
    "the nodes of the last run",
    "sysbatch",
    { groups: ["a", "b"], isLarge: true },
    [["node up", 2], EVALUATE, GC, ["task fails", 2]],
  ],
  [
    "a failure on a node",
    "system",
    { groups: ["a", "b"] },
    [["task fails", 0], ["drain", 1], ["task exits", 1], GC, ["task fails", 0]],
  ],
  [
    "the outcome of a reverted registration",
    "multiregion service",
    { groups: ["new"] },
    [["run", 0], ["revert", 0], GC],
  ],
  [
    "the last registration that was tried",
    "multiregion batch",
    {},
    [["change", { isLarge: true }], TURN, ["revert", 0], GC],
  ],
  [
    "the health of a version that another region has proved",
    "failover",
    {},
    [TURN, ["change", { command: "fail checks" }], ["others prove", 0], ["stop", 0], ["run", 0], TURN, GC],
  ],
])("a collection does not forget %s", (_, kind, spec, steps) => compare(kind, { spec: { ...PLAIN, ...spec }, steps }));
