// Searches against made-up systems, whose trials take no time but advance the clock.
import { expect, test } from "vitest";
import { describeSearch } from "../report/search-text.ts";
import { resultWith } from "../report/testing/results.ts";
import { fitPlan } from "../scenario/fit.ts";
import { type Plan, planScenario } from "../scenario/plan.ts";
import { formatTiming, nameOf } from "../scenario/steps.ts";
import type { ChaosResult, ExpectationResult } from "../schema/result.ts";
import type { Scenario } from "../schema/scenario.ts";
import { expectedLayout } from "../target/target.ts";
import { Search, type SearchOptions } from "./search.ts";
import { planTrials } from "./trials.ts";

const Regions = ["us", "eu", "ap"].map((Name) => ({ Name }));
const SCENARIO: Scenario = {
  jobs: [{ job: { ID: "db", Multiregion: { Regions }, TaskGroups: [{}] } }],
  probes: ["true"],
};

/** Returns the name of the violated expectation, or what else the result has. */
type System = (plan: Plan, trial: number) => string | Partial<ChaosResult> | false;

const has = ({ steps }: Plan, name: string, minMs = 0): boolean =>
  steps.some((it) => nameOf(it) === name && (it.forMs ?? 0) >= minMs);

async function search(system: System, scenario: Scenario = {}, options: Partial<SearchOptions> = {}) {
  let [clockMs, trials] = [0, 0];
  let reported: string[] = [];
  const run: SearchOptions["run"] = async (plan, { wantsReport }) => {
    fitPlan(plan, expectedLayout(plan.cluster));
    clockMs += plan.durationMs;
    const outcome = system(plan, trials++);
    const faults = plan.steps.map((it) => ({ text: nameOf(it), startMs: it.atMs }));
    const violated = (name: string): ExpectationResult => ({ name, status: "violated", observed: "", violations: [] });
    const fields =
      typeof outcome === "string" ? ({ verdict: "violated", expectations: [violated(outcome)] } as const) : outcome;
    const result = resultWith({ faults, ...fields });
    if (!wantsReport?.(result)) return result;
    reported = plan.steps.map(formatTiming);
    return { ...result, report: "out" };
  };
  const planOf = planTrials(await planScenario({ ...SCENARIO, ...scenario }), options.seed ?? 1);
  const limits = { seed: 1, forMs: 600_000, shrinkForMs: 3_600_000, replays: 4, signal: new AbortController().signal };
  const result = await new Search({
    ...limits,
    planOf,
    run,
    report: "out",
    log() {},
    now: () => clockMs,
    ...options,
  }).run();
  return { ...result, reported, text: describeSearch(result) };
}

test.each([1, 2, 3, 4, 5])(
  "seed %d finds a loss under one partition in its first trial, and shrinks it",
  async (seed) => {
    const { verdict, trials, finding, reported } = await search(
      (plan) => has(plan, "partition eu", 3_000) && "lost",
      {},
      { seed },
    );
    expect([verdict, trials.length, finding?.replays]).toEqual(["violated", 1, { failed: 4, of: 4 }]);
    expect(finding?.shrunk).toEqual([expect.stringMatching(/^partition eu -at 2s -for [34]s$/)]);
    expect(reported).toEqual(finding?.shrunk);
  },
);

test("a violation that needs two faults keeps both, and one of another expectation does not replace it", async () => {
  const { finding } = await search((plan) => has(plan, "crash us") && (has(plan, "crash ap") ? "lost" : "outage"));
  expect(finding?.shrunk.map((it) => it.split(" -at")[0]).sort()).toEqual(["crash ap", "crash us"]);
});

test("a violation that shows in every other run is shrunk, and its rate is that of the replays", async () => {
  const { finding, text } = await search((plan, trial) => has(plan, "partition eu") && trial % 2 === 0 && "lost");
  expect(finding?.shrunk).toEqual([expect.stringMatching(/^partition eu -at \w+ -for 1\ds$/)]);
  expect(text).toContain("It reproduced in 2 of 4 replays.");
});

test("a violation without any fault is called so", async () => {
  expect((await search(() => "lost")).text).toContain("to none: it needs no fault");
});

test("the scenario's own steps come first, and shrink like any others", async () => {
  const steps = ["crash us -at 1s -for 2s", "partition eu -at 5s -for 8s", { atMs: 9_000, command: "./promote" }];
  const { finding } = await search((plan) => has(plan, "partition eu", 8_000) && has(plan, "./promote") && "lost", {
    steps,
  });
  expect(finding?.shrunk).toEqual(["partition eu -at 2s -for 8s", "./promote -at 6s"]);
});

test("shrinking ends with its time, and says so", async () => {
  const { text, finding } = await search((plan) => has(plan, "partition eu") && "lost", {}, { shrinkForMs: 0 });
  expect(finding?.shrunk).toHaveLength(3);
  expect(text).toContain("Shrinking was cut short");
});

test("a sound system passes, with each kind tried on each region", async () => {
  const { verdict, text, reported, durationMs } = await search(() => false);
  expect([verdict, reported]).toEqual(["passed", []]);
  expect(durationMs).toBeLessThan(700_000);
  for (const kind of ["partition", "crash", "freeze"])
    for (const { Name } of Regions) expect(text).toContain(`× ${kind} ${Name}\n`.trim());
});

test.each<[string, System, string]>([
  ["a scenario that never begins", () => ({ verdict: "error", error: "no job", durationMs: 0 }), "0 of 1 trial passed"],
  [
    "a workload that was once unchecked",
    (_, trial) =>
      trial === 1 && {
        verdict: "error",
        error: "no final read",
        workloads: [{ name: "orders", model: "set", clients: [] }],
        expectations: [{ name: "orders", status: "unchecked", observed: "", violations: [] }],
      },
    "Trial 2 was inconclusive: no final read",
  ],
])("a search with %s does not pass", async (_, system, message) => {
  expect(await search(system)).toMatchObject({ verdict: "error", text: expect.stringContaining(message) });
});

test("a seed always gives the same trials, and in one region they separate its nodes", async () => {
  const plan = await planScenario({
    ...SCENARIO,
    cluster: { regions: ["eu"], clients: 2 },
    jobs: [{ job: { ID: "db", TaskGroups: [{ Count: 2 }] } }],
  });
  const stepsOf = (seed: number) => [0, 1, 2, 3, 4, 5].map((n) => planTrials(plan, seed)(n).steps.map(formatTiming));
  expect(stepsOf(7)).toEqual(stepsOf(7));
  expect(stepsOf(7)).not.toEqual(stepsOf(8));
  expect(planTrials(plan, 7)(0).steps.map(nameOf).sort()).toEqual(["partition job:db@eu#1", "partition job:db@eu#2"]);
});

const SINGLETON = { ID: "db", Meta: { steppe_singleton: "true" }, Multiregion: { Regions }, TaskGroups: [{}] };

test("a singleton is hit wherever it runs, for longer than its lease", async () => {
  const kinds = ["crash", "drain", "degrade", "wipe"];
  const planOf = planTrials(await planScenario({ ...SCENARIO, jobs: [{ job: SINGLETON }] }), 7, kinds);
  expect(planOf(0).steps.map(nameOf).sort()).toEqual(["crash job:db#1", "crash job:db|region", "crash job:db|servers"]);
  expect(planOf(0).steps.map(({ forMs }) => forMs)).toEqual([48_000, 48_000, 48_000]);
  expect(planOf(1).steps.map(nameOf)).toEqual(["drain job:db|region"]);
  const random = Array.from({ length: 30 }, (_, n) => planOf(kinds.length + n));
  for (const plan of random) fitPlan(plan, expectedLayout(plan.cluster));
  const names = random.flatMap(({ steps }) => steps.map(nameOf));
  expect(names).toEqual(expect.arrayContaining(["crash job:db|region", "crash ap"]));
  expect(names.filter((it) => /@|^degrade job:\S+ (us|eu|ap)/.test(it))).toEqual([]);
});

test("a search says how often a role changed hands", async () => {
  const { text } = await search((_, trial) => ({
    workloads: [{ name: "primary", model: "exclusive", clients: [], holderChanges: trial < 2 ? 3 : 0 }],
  }));
  expect(text).toContain("The role changed hands 6 times, in 2 of these trials.");
});
