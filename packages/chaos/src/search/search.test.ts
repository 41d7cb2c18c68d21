// Searches against fake systems, on a fake machine, in virtual time.

import { expect, onTestFinished, test, vi } from "vitest";
import { describeSearch } from "../report/search-text.ts";
import { resultWith } from "../report/testing/results.ts";
import type { Alarm } from "../run/trial.ts";
import { fitPlan } from "../scenario/fit.ts";
import { formatScenario } from "../scenario/format.ts";
import { endingAt, type Plan, planScenario } from "../scenario/plan.ts";
import { formatTiming, nameOf } from "../scenario/steps.ts";
import { type ChaosResult, type Expectation, expectationOf, unchecked } from "../schema/result.ts";
import type { Scenario } from "../schema/scenario.ts";
import { expectedLayout } from "../target/target.ts";
import { Search, type SearchOptions } from "./search.ts";
import { sharedResource } from "./shared-resources.ts";
import { planTrials } from "./trials.ts";

const Regions = ["us", "eu", "ap"].map((Name) => ({ Name }));
const SCENARIO: Scenario = {
  jobs: [{ job: { ID: "db", Multiregion: { Regions }, TaskGroups: [{}] } }],
  probes: ["true"],
  workloads: [{ name: "orders", model: "set", write: "true", read: "true" }],
};
const LOST = "orders: no value is lost, doubled or made up";

/** Returns the name of the violated expectation, fields of the result, or false for a pass. */
type System = (plan: Plan, trial: number, isShared: boolean) => string | Partial<ChaosResult> | false;

const has = ({ steps }: Plan, name: string, minMs = 0): boolean =>
  steps.some((it) => nameOf(it) === name && (it.forMs ?? 0) >= minMs);

interface World extends Partial<SearchOptions> {
  /** Raised once `partition eu` has lasted 4 s, or has ended. */
  readonly alarm?: (plan: Plan) => Alarm["kind"] | false;
  /** How many of the four cores a trial keeps busy. */
  readonly load?: number;
  readonly freeBytes?: number;
  /** The total time that processes have waited for a core by `nowMs`. */
  readonly waitMs?: (nowMs: number) => number;
  readonly onsetMs?: number;
  readonly isDiskFull?: boolean;
  readonly sharesData?: boolean;
  readonly interruptAtMs?: number;
}

/** Virtual time passes this much faster than the timers do, which saves most ticks of the pool. */
const SPEED = 20;
const SEARCH_MAX_MS = 7_200_000;

function expectationNamed(name: string): Expectation {
  return name === LOST ? expectationOf("workload", ["orders"], name) : expectationOf("probe", [name], name);
}

function violated(name: string): Partial<ChaosResult> {
  return {
    verdict: "violated",
    expectations: [{ ...expectationNamed(name), status: "violated", observed: "", violations: [] }],
  };
}

async function search(system: System, scenario: Scenario = {}, world: World = {}) {
  const planOf = planTrials(await planScenario({ ...SCENARIO, ...scenario }), world.seed ?? 1);
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const now = () => Date.now() * SPEED;
  const spans: { startMs: number; endMs?: number }[] = [];
  let reported: string[] = [];
  const run: SearchOptions["run"] = async (given, { wantsReport, observer, signal }) => {
    const wait = (ms: number) =>
      new Promise((resolve) => {
        setTimeout(resolve, signal?.aborted ? 0 : ms / SPEED);
        signal?.addEventListener("abort", resolve);
      });
    fitPlan(given, expectedLayout(given.cluster));
    const span: (typeof spans)[number] = { startMs: now() };
    const trial = spans.push(span) - 1;
    const isShared = () => spans.some((it) => it !== span && (it.endMs ?? Infinity) > span.startMs);
    await wait(3_000);
    observer?.onBegin();
    if (world.sharesData && isShared()) observer?.onForeignData();
    const step = given.steps.find((it) => nameOf(it) === "partition eu");
    const [kind, positionMs] = [step && world.alarm?.(given), (step?.atMs ?? 0) + Math.min(4_000, step?.forMs ?? 0)];
    await wait(positionMs);
    const isCertain = kind === "certain" && !signal?.aborted;
    const isCut =
      kind &&
      observer?.onAlarm({
        kind,
        expectation: expectationNamed(LOST),
        text: "",
        positionMs,
        onsetMs: world.onsetMs ?? 0,
      });
    const plan = isCut ? endingAt(given, positionMs) : given;
    const outcome = system(plan, trial, isShared());
    await wait(plan.durationMs - positionMs + (outcome === LOST ? 30_000 : 0));
    observer?.onEnd();
    span.endMs = now();
    const faults = plan.steps.map((it) => ({ text: nameOf(it), scheduledMs: it.atMs, startMs: it.atMs }));
    const fields = typeof outcome === "string" ? violated(outcome) : outcome;
    const result = resultWith({
      faults,
      scenario: formatScenario(plan),
      ...(signal?.aborted && !isCertain ? { verdict: "interrupted" } : fields),
    });
    if (!wantsReport?.(result)) return result;
    if (world.isDiskFull) throw new Error("no space left on device");
    reported = plan.steps.map(formatTiming);
    return { ...result, report: "out" };
  };
  const machine = {
    cores: 4,
    now,
    busyMs: () => spans.reduce((sum, { startMs, endMs = now() }) => sum + (endMs - startMs) * (world.load ?? 1), 0),
    freeBytes: () => world.freeBytes ?? Infinity,
    threadTimes: () => ({ runMs: now() / 100, waitMs: world.waitMs?.(now()) ?? 0 }),
  };
  const [interrupt, lines]: [AbortController, string[]] = [new AbortController(), []];
  if (world.interruptAtMs) setTimeout(() => interrupt.abort(), world.interruptAtMs / SPEED);
  const limits = { seed: 1, forMs: 600_000, shrinkForMs: 3_600_000, replays: 4, parallel: 1, signal: interrupt.signal };
  const ended = new Search({
    ...limits,
    planOf,
    run,
    machine,
    report: "out",
    log: (it) => lines.push(it),
    ...world,
  }).run();
  let running: typeof spans | undefined;
  void ended.finally(() => {
    running = spans.filter(({ endMs }) => endMs === undefined);
  });
  // Running until no timer is left might never end: an earlier test file in this process may have left a loop behind.
  while (running === undefined && now() < SEARCH_MAX_MS) await vi.advanceTimersByTimeAsync(1_000);
  expect(running, lines.join("\n")).toEqual([]);
  const result = await ended;
  vi.useRealTimers();
  return { ...result, reported, text: describeSearch(result), log: lines.join("\n") };
}

test.each([1, 2, 3, 4, 5])(
  "seed %d finds a loss under one partition in its first trial, and shrinks it",
  async (seed) => {
    const { verdict, trials, finding, reported } = await search(
      (plan) => has(plan, "partition eu", 3_000) && LOST,
      {},
      { seed },
    );
    expect([verdict, trials.length, finding?.replays]).toEqual(["violated", 1, { failed: 4, of: 4 }]);
    expect(finding?.shrunk).toEqual([expect.stringMatching(/^partition eu -at 2s -for [34]s$/)]);
    expect(reported).toEqual(finding?.shrunk);
  },
);

test("shrinking keeps both faults that a violation needs, and ignores other violations", async () => {
  const { finding } = await search((plan) => has(plan, "crash us") && (has(plan, "crash ap") ? LOST : "outage"));
  expect(finding?.shrunk.map((it) => it.split(" -at")[0]).sort()).toEqual(["crash ap", "crash us"]);
});

test("a violation that shows in every other run is shrunk, and its rate is that of the replays", async () => {
  const { finding, text } = await search((plan, trial) => has(plan, "partition eu") && trial % 2 === 0 && LOST);
  expect(finding?.shrunk).toEqual([expect.stringMatching(/^partition eu -at \w+ -for 1\ds$/)]);
  expect(text).toContain("It reproduced in 2 of 4 replays.");
});

test("a violation that needs no fault is reported as such", async () => {
  expect((await search(() => LOST)).text).toContain("to none: it needs no fault");
});

test("the scenario's own steps come first, and shrink like any others", async () => {
  const steps = ["crash us -at 1s -for 2s", "partition eu -at 5s -for 8s", { atMs: 9_000, command: "./promote" }];
  const { finding } = await search((plan) => has(plan, "partition eu", 8_000) && has(plan, "./promote") && LOST, {
    steps,
  });
  expect(finding?.shrunk).toEqual(["partition eu -at 2s -for 8s", "./promote -at 6s"]);
});

test("shrinking stops at its time limit, and reports that it was cut short", async () => {
  const { text, finding } = await search((plan) => has(plan, "partition eu") && LOST, {}, { shrinkForMs: 0 });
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
        expectations: [
          {
            kind: "workload",
            id: "workload/orders",
            name: "orders",
            status: "unchecked",
            observed: "",
            violations: [],
          },
        ],
      },
    "Trial 2 was inconclusive: no final read",
  ],
])("a search with %s does not pass", async (_, system, message) => {
  expect(await search(system)).toMatchObject({ verdict: "error", text: expect.stringContaining(message) });
});

test.each([
  [false, "error"],
  [true, "passed"],
])("a search needs one power loss that reaches the data (reached: %s, verdict: %s)", async (hasHit, verdict) => {
  const fault = { text: "power-loss eu", startMs: 0, damage: [] };
  const missed: Partial<ChaosResult> = {
    verdict: "error",
    expectations: [unchecked(expectationOf("hits", ["data"], "reaches the data"), "")],
    faults: [{ ...fault, uncovered: [{ reason: "web has no volume" }] }],
  };
  const system: System = (_, trial) => (trial === 0 ? missed : hasHit && { faults: [{ ...fault, hasHit }] });
  expect(await search(system)).toMatchObject({ verdict });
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

const LOSES: System = (plan) => has(plan, "partition eu", 3_000) && LOST;
const SHRUNK = ["partition eu -at 2s -for 4s"];

test("a seed gives the same trials whatever the parallelism, and four at once give about four times as many", async () => {
  const [one, four] = [await search(() => false), await search(() => false, {}, { parallel: 4 })];
  expect([one.parallel, four.parallel]).toEqual([1, 4]);
  expect(four.trials.slice(0, one.trials.length)).toEqual(one.trials);
  expect(four.trials.length).toBeGreaterThan(3.5 * one.trials.length);
});

test.each<[World, number]>([
  [{ load: 0.55 }, 5],
  [{ load: 1.2 }, 2],
  [{ load: 2 }, 1],
  [{ load: 0.5, freeBytes: 2 ** 30 }, 1],
])("by default, with %j, %d trials run at once", async (world, parallel) => {
  expect(await search(() => false, {}, { ...world, parallel: undefined, forMs: 50_000 })).toMatchObject({ parallel });
});

test.each([1, 2, 8])("with %d trials at once, alarms lead to the same result sooner", async (parallel) => {
  const found = [];
  for (const kind of [false, "missing", "certain"] as const) {
    const alarm = (plan: Plan) => has(plan, "partition eu", 3_000) && kind;
    const { finding, reported, durationMs, result } = await search(LOSES, {}, { parallel, alarm, forMs: 1 });
    expect(finding).toMatchObject({ shrunk: SHRUNK, isShrunk: true, replays: { failed: 4, of: 4 } });
    expect([reported, result?.verdict]).toEqual([SHRUNK, "violated"]);
    expect(finding?.foundAfterMs === finding?.suspectedAfterMs).toBe(kind !== "missing");
    found.push(durationMs);
  }
  expect(found).toEqual(found.toSorted((a, b) => b - a));
});

test.each([
  ["missing", "passed"],
  ["certain", "error"],
] as const)("a false alarm (%s) skips no trial and no fault, and gives the verdict %s", async (kind, verdict) => {
  const world = { parallel: 3, forMs: 20_000 };
  const { trials } = await search(() => false, {}, world);
  const alarmed = await search(() => false, {}, { ...world, alarm: () => kind });
  expect(alarmed).toMatchObject({ verdict, trials, log: expect.stringContaining("candidate 1") });
  expect(alarmed.reported.length > 0).toBe(verdict === "error");
});

test("a fault after which the service is only slow does not become the shrunk scenario", async () => {
  const { finding, reported } = await search(LOSES, {}, { parallel: 3, alarm: () => "missing" });
  expect([finding?.shrunk, reported, finding?.replays]).toEqual([SHRUNK, SHRUNK, { failed: 4, of: 4 }]);
});

test("a fault is not made shorter than the violation took to begin", async () => {
  const world = { alarm: () => "certain" as const, onsetMs: 3_500 };
  expect((await search((plan) => has(plan, "partition eu") && LOST, {}, world)).finding?.shrunk).toEqual(SHRUNK);
});

test("a violation stands if its report cannot be written", async () => {
  expect(await search(LOSES, {}, { isDiskFull: true })).toMatchObject({
    verdict: "violated",
    finding: { shrunk: SHRUNK },
    result: { verdict: "violated" },
    log: expect.stringContaining("no space left on device"),
  });
});

test("a trial is shrunk for the expectation that it violated, even if its alarm named another", async () => {
  const { finding } = await search((plan) => has(plan, "partition eu") && "outage", {}, { alarm: () => "missing" });
  expect(finding).toMatchObject({ expectation: "outage", shrunk: ["partition eu -at 2s -for 1s"] });
});

test.each([
  ["certain", "violated"],
  ["missing", "interrupted"],
] as const)("an interruption after an alarm that is %s gives the verdict %s", async (kind, verdict) => {
  const found = await search(LOSES, {}, { parallel: 2, alarm: () => kind, interruptAtMs: 40_000 });
  expect([found.verdict, found.reported]).toEqual([verdict, found.finding?.shrunk ?? []]);
});

test.each<[string, System, World]>([
  ["the machine was starved", (_, trial) => trial < 2 && LOST, { waitMs: (ms) => (ms > 15_000 ? 4_000 : 0) }],
  ["the trials share data", (_, __, isShared) => isShared && LOST, { sharesData: true }],
  ["it was inconclusive", (_, __, isShared) => isShared && { verdict: "error", error: "port in use" }, {}],
])("a trial is repeated alone before it counts if %s", async (reason, system, world) => {
  const { verdict, trials, text, reported } = await search(system, {}, { parallel: 2, forMs: 10_000, ...world });
  expect([verdict, reported]).toEqual(["passed", []]);
  expect(trials[0]).toMatchObject({ number: 1, verdict: "passed", repeated: expect.stringContaining(reason) });
  expect(text).toContain("Trial 1 was repeated alone");
});

test("a limit that is exceeded only beside other trials makes the search inconclusive, with that trial's report", async () => {
  const found = await search((_, __, isShared) => isShared && "outage", {}, { parallel: 2, forMs: 10_000 });
  expect(found).toMatchObject({ verdict: "error", finding: undefined, result: { verdict: "violated", report: "out" } });
  expect(found.trials[0]).toMatchObject({ verdict: "passed", repeated: expect.stringContaining("exceeded a limit") });
  expect(found.text).toContain('Unconfirmed: trial 1 violated "outage" (beside other trials, it exceeded a limit).');
});

/** Drops a value once it has run for 15 s after a crash of one of the targets. */
function losesLate(targets: RegExp): System {
  return ({ steps, durationMs }) => {
    const last = steps.findLast((it) => it.do?.kind === "crash" && targets.test(nameOf(it)));
    return last !== undefined && last.atMs + (last.forMs ?? 0) + 15_000 <= durationMs && LOST;
  };
}

test.each<[string, System, Scenario, number]>([
  ["the last crash of a sweep", losesLate(/./), {}, 2],
  ["a crash in a long scenario", losesLate(/./), { steps: ["crash eu -at 0s -for 4s"], durationMs: 300_000 }, 1],
  [
    "a crash that another follows",
    losesLate(/eu/),
    { steps: ["crash eu -at 2s -for 4s", "crash us -at 30s -for 4s"] },
    1,
  ],
])(
  "a loss 15 s after %s is found, and the shrunk scenario keeps its quiet time",
  async (_, system, scenario, trial) => {
    const { finding, result } = await search(system, scenario);
    const shrunk = [expect.stringMatching(/^crash \w+ -at [02]s -for 1s$/)];
    expect(finding).toMatchObject({ trial, shrunk, replays: { failed: 4, of: 4 } });
    expect(result?.scenario).toMatch(/duration += "3[13]s"/);
  },
);

test("the shrunk scenario drops a quiet time that its violation does not need", async () => {
  const { result } = await search((plan) => has(plan, "crash eu", 3_000) && LOST);
  expect(result?.scenario).toMatch(/duration += "1[56]s"/);
});

test("a plan that is cut at an alarm lasts beyond the alarm", async () => {
  const plan = await planScenario({ ...SCENARIO, steps: ["crash eu -at 1s -for 5s", "crash us -at 5m -for 1s"] });
  expect([3_000, 40_000].map((it) => endingAt(plan, it).durationMs)).toEqual([16_000, 45_000]);
});

test("if the machine stays starved, the repeated trial counts, with a warning", async () => {
  const { verdict, text } = await search(LOSES, {}, { waitMs: (ms) => ms / 2, shrinkForMs: 0 });
  expect([verdict, text]).toEqual(["violated", expect.stringContaining("even alone, the machine was starved")]);
});

test.each<[Scenario, number]>([
  [{ steps: ["crash us -at 9s -for 1s"] }, 1],
  [{ steps: ["crash us -at 9s -for 1s", { atMs: 9_000, command: "./repair" }] }, 3],
  [{ steps: ["crash us -at 9s -for 1s"], checks: [{ atMs: 9_500, probe: "true", passes: false }] }, 2],
  [{ steps: ["crash us -at 9s -for 1s"], expect: { minAvailability: 0.9 } }, 2],
])("a plan cut at an alarm in its first fault, before %j, has %d steps", async ({ steps = [], ...rest }, length) => {
  const plan = await planScenario({ ...SCENARIO, ...rest, steps: ["crash eu -at 1s -for 5s", ...steps] });
  expect(endingAt(plan, 3_000).steps).toHaveLength(length);
});

const STATIC = [{ job: { ID: "db", TaskGroups: [{ Networks: [{ ReservedPorts: [{ Label: "db", Value: 80 }] }] }] } }];

test.each<[Scenario, string | undefined]>([
  [{}, undefined],
  [{ cluster: { httpPort: 4646 } }, "port 4646"],
  [{ probes: ["http://127.0.0.1:8080/"] }, "127.0.0.1:8080"],
  [{ probes: ["test -e /tmp/shop-data/ready"] }, "/tmp/shop-data/ready"],
  [{ probes: ["test -e alloc/tmp/ready"] }, undefined],
  [{ jobs: STATIC }, "a job's static port"],
  [{ jobs: STATIC, cluster: { network: true } }, undefined],
])("trials of %j would share %s", async (scenario, shared) => {
  expect(sharedResource(await planScenario({ ...SCENARIO, ...scenario }))).toBe(shared);
});
