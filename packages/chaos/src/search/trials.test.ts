import { expect, test } from "vitest";
import { fitPlan, newLayout } from "../scenario/fit.ts";
import { type Plan, planScenario } from "../scenario/plan.ts";
import { formatTiming, nameOf } from "../scenario/steps.ts";
import type { Scenario } from "../schema/scenario.ts";
import { planTrials, SEARCH_KINDS } from "./trials.ts";

const Regions = ["us", "eu", "ap"].map((Name) => ({ Name }));
const IN_THREE_REGIONS: Scenario = { jobs: [{ job: { ID: "db", Multiregion: { Regions }, TaskGroups: [{}] } }] };
const ON_FIVE_NODES: Scenario = {
  cluster: { regions: ["eu"], clients: 5 },
  jobs: [{ job: { ID: "db", TaskGroups: [{ Count: 5 }] } }],
};
const PRIMARY = { name: "primary", model: "exclusive", service: "db", read: "true" } as const;
const REMOVE_MEMBER = { name: "remove-member", command: "echo remove", undo: "echo add" };

const trialsOf = async (scenario: Scenario, kinds?: readonly string[]) =>
  planTrials(await planScenario({ probes: ["true"], ...scenario }), 7, kinds);

/** The links that each fault of the trial cuts, as "a>b" for the packets from a to b. */
function cutsOf({ steps }: Plan): Set<string>[] {
  return [...Map.groupBy(steps, ({ atMs }) => atMs).values()].map(
    (together) =>
      new Set(
        together.flatMap(({ do: it }) =>
          it?.kind === "partition"
            ? [`${it.from}>${it.target}`, ...(it.oneWay ? [] : [`${it.target}>${it.from}`])]
            : [],
        ),
      ),
  );
}

/** How many of the five instances each one cannot send to, in ascending order. */
function unreachable(cuts: ReadonlySet<string>): number[] {
  return [1, 2, 3, 4, 5].map((n) => [...cuts].filter((it) => it.startsWith(`job:db@eu#${n}>`)).length).sort();
}

test("a seed with the earlier kinds gives the trials of earlier releases; patterns only add trials", async () => {
  const released = await trialsOf(IN_THREE_REGIONS, SEARCH_KINDS);
  expect([0, 3].map((n) => released(n).steps.map(formatTiming))).toEqual([
    ["partition us -at 2s -for 10s", "partition eu -at 18s -for 10s", "partition ap -at 34s -for 10s"],
    ["freeze job:db@ap#1 -at 2s -for 30s", "partition job:db@eu#1 -at 36s -for 20s"],
  ]);
  const byDefault = await trialsOf(IN_THREE_REGIONS);
  expect([0, 1, 2, 6, 8].map((n) => byDefault(n).steps)).toEqual([0, 1, 2, 3, 4].map((n) => released(n).steps));
});

test.for([
  { kind: "bridge", expected: [0, 1, 2].map(() => [0, 2, 2, 2, 2]) },
  { kind: "split", expected: [0, 1, 2].map(() => [2, 2, 2, 3, 3]) },
  { kind: "one-way", expected: [0, 1, 2].map((n) => (n === 1 ? [0, 0, 0, 0, 4] : [0, 1, 1, 1, 1])) },
])("$kind partitions five instances in its pattern, differently each time", async ({ kind, expected }) => {
  const cuts = cutsOf((await trialsOf(ON_FIVE_NODES, [kind]))(0));
  expect(cuts.map(unreachable)).toEqual(expected);
  expect(new Set(cuts.map((it) => [...it].sort().join())).size).toBe(3);
});

test("holder and all-at-once use the other kinds, and the cluster gets the disks that those need", async () => {
  const kinds = ["power-loss", "partition", "holder", "all-at-once"];
  const planOf = await trialsOf({ ...ON_FIVE_NODES, workloads: [PRIMARY] }, kinds);
  expect(planOf(2).steps.map(nameOf)).toEqual(["power-loss holder:primary", "partition holder:primary"]);
  expect(planOf(3).steps.map(nameOf)).toEqual(["power-loss job:db"]);
  expect(planOf(0).cluster.lossyDisks).toBe(true);
  expect((await trialsOf(ON_FIVE_NODES))(0).cluster.lossyDisks).toBeUndefined();
});

test("corrupt hits each instance while its machine is down, and never a region", async () => {
  const { steps } = (await trialsOf(IN_THREE_REGIONS, ["corrupt"]))(0);
  expect(steps.map((it) => nameOf(it).split(" -")[0]).sort()).toEqual(
    ["corrupt", "crash"].flatMap((kind) => ["ap", "eu", "us"].map((it) => `${kind} job:db@${it}#1`)),
  );
});

test("by default, random trials are valid and draw every pattern and the scenario's own fault", async () => {
  const planOf = await trialsOf({ ...ON_FIVE_NODES, workloads: [PRIMARY], faults: [REMOVE_MEMBER] });
  const plans = Array.from({ length: 60 }, (_, n) => planOf(10 + n));
  for (const plan of plans) fitPlan(plan, newLayout(plan));
  const steps = plans.flatMap((it) => it.steps);
  expect(steps).toContainEqual(expect.objectContaining({ ...REMOVE_MEMBER, forMs: expect.any(Number) }));
  expect(steps.map(nameOf)).toEqual(expect.arrayContaining(["crash holder:primary", "crash job:db"]));
  expect(plans.flatMap(cutsOf).map((it) => unreachable(it).join(""))).toEqual(
    expect.arrayContaining(["02222", "22233", "00004", "01111"]),
  );
});

test.for([
  ["split", "the kind split requires at least 4 instances"],
  ["holder", "the kind holder requires a workload with the exclusive model"],
])("%s is rejected where it has nothing to act on", async ([kind = "", message]) => {
  await expect(trialsOf(IN_THREE_REGIONS, [kind])).rejects.toThrow(message);
});

test("the power fails while a disk is slow, and after it has failed, if power-loss is among the kinds", async () => {
  const planOf = await trialsOf(IN_THREE_REGIONS, ["slow-disk", "fail-disk", "fill-disk", "power-loss"]);
  const relations = [0, 1].map((n) => {
    const [{ atMs = 0, forMs = 0, do: fault } = {}, loss] = planOf(n).steps;
    return `${loss?.do?.kind} ${(loss?.atMs ?? 0) < atMs + forMs ? "during" : "after"} ${fault?.kind}`;
  });
  expect(relations).toEqual(["power-loss during slow-disk", "power-loss after fail-disk"]);
  for (let n = 0; n < 30; n++) fitPlan(planOf(n), newLayout(planOf(n)));

  const { steps, cluster } = (await trialsOf(IN_THREE_REGIONS, ["fail-disk"]))(0);
  expect([new Set(steps.map((it) => it.do?.kind)), cluster.lossyDisks]).toEqual([new Set(["fail-disk"]), true]);
});
