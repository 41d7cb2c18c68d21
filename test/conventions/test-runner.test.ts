// The gate's verdict is only as good as its runner.
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { overruns, recordedCosts } from "../../tools/test-runner/costs.ts";
import { type Result, runSteps, type Step } from "../../tools/test-runner/run-steps.ts";
import { Search } from "../../tools/test-runner/search.ts";
import { summarize } from "../../tools/test-runner/summary.ts";
import { filesOf, GATE, RELEASE, testSteps } from "../../tools/test-runner/tiers.ts";

function directory() {
  const path = mkdtempSync(join(tmpdir(), "steppe-runner-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

async function run(steps: Iterable<Step>, lanes = 2, interrupt = new AbortController()) {
  const results: Result[] = [];
  await runSteps(steps, { lanes, logs: directory(), signal: interrupt.signal, onResult: (it) => results.push(it) });
  onTestFinished(() => {
    for (const { temporary } of results) rmSync(temporary, { recursive: true, force: true });
  });
  return results;
}

test("every step runs once despite failures, and the summary names what failed and how to repeat it", async () => {
  const runs = join(directory(), "runs");
  const results = await run(
    [
      { replay: "first", command: `echo 1 >>${runs}; echo " FAIL  |gate| a.test.ts > breaks" >&2; false; true` },
      { replay: "second", command: `echo 2 >>${runs}; kill -9 $$` },
      { replay: "third", command: `echo 3 >>${runs}; echo "      Tests  7 passed (7)"` },
    ],
    1,
  );

  expect(readFileSync(runs, "utf8")).toBe("1\n2\n3\n");
  expect(results.map(({ hasPassed, temporary }) => [hasPassed, existsSync(temporary)])).toEqual([
    [false, true],
    [false, true],
    [true, false],
  ]);
  const summary = summarize(results, 90);
  expect(summary).toContain(`To repeat it: first\n  test:  a.test.ts > breaks\n  log:   ${results[0]?.log}`);
  expect(summary).toContain("To repeat it: second");
  expect(summary).toMatch(/1 steps passed, 2 failed, in 1.5 min and 0.0 min of CPU time. 7 tests passed.$/);
});

test("a step's CPU time includes its child processes, and excludes waiting", async () => {
  const commands = ['(node -e "while (process.cpuUsage().user < 300_000) Array(9999).fill(0)"; true)', "sleep 0.3"];
  const steps = commands.map((command) => ({ command, replay: command }));
  const [busy, idle] = await run(steps, 1);
  expect(busy?.cpuSeconds).toBeGreaterThanOrEqual(0.3);
  expect(idle?.cpuSeconds).toBeLessThan(0.3);
});

test("steps share the lanes, and a step that runs alone has them all", async () => {
  const events = join(directory(), "events");
  // Each of a pair ends only when the other has started.
  const step = (name: string, other: string, isAlone = false) => ({
    replay: name,
    command: `echo +${name} >>${events}; until grep -q +${other} ${events}; do sleep 0.01; done; echo - >>${events}`,
    isAlone,
  });
  await run([step("a", "b"), step("b", "a"), step("c", "c"), step("d", "d", true), step("e", "e")]);

  const lines = readFileSync(events, "utf8").trim().split("\n");
  let running = 0;
  expect(Math.max(...lines.map((line) => (running += line === "-" ? -1 : 1)))).toBe(2);
  expect(lines.slice(6)).toEqual(["+d", "-", "+e", "-"]);
});

test.each([false, true])("a background step holds up no other (alone: %s), and is waited for", async (isAlone) => {
  const other = join(directory(), "other");
  const command = `until [ -s ${other} ]; do sleep 0.01; done`;
  const results = await run(
    [
      { replay: "a", command, isBackground: true },
      { replay: "b", command: `echo >${other}`, isAlone },
    ],
    1,
  );
  expect(results.map(({ hasPassed }) => hasPassed)).toEqual([true, true]);
});

test("no step starts after an interruption", async () => {
  const interrupt = new AbortController();
  function* steps() {
    yield { replay: "first", command: "true" };
    interrupt.abort();
    yield { replay: "second", command: "true" };
  }
  expect((await run(steps(), 1, interrupt)).map(({ step }) => step.replay)).toEqual(["first"]);
});

test.each([GATE, RELEASE])("each file of the $name tier is in one step", (tier) => {
  const files = filesOf(tier, []);
  const named = testSteps(tier, files, "/project").flatMap(({ command }) => command.match(/\S+\.test\.ts/g));
  expect(files.length).toBeGreaterThan(50);
  expect(named.sort()).toEqual(files);
});

test("the steps of a directory share its budget", () => {
  const cost = { seconds: 1, cpuSeconds: 6 };
  const costs = { "run a/one": cost, "run a/two": cost, "run b/": cost, lint: cost };
  expect(overruns(costs, { "a/": 10, "b/": 10, "": 5 })).toEqual([
    "a/ took 12 s of CPU time; its budget is 10 s",
    "the rest took 6 s of CPU time; its budget is 5 s",
  ]);
});

test("the recorded run of the gate kept to the budgets", () => {
  expect(Object.keys(recordedCosts())).toContain("npm test");
  expect(overruns(recordedCosts())).toEqual([]);
});

/** Plays a search in one lane and in virtual time. The steps of `alone` run alone. */
function playSearch(seconds: Record<string, number>, totalSeconds: number) {
  const search = new Search(
    Object.keys(seconds).map((name) => ({
      name,
      isAlone: name === "alone",
      step: (seed: number) => ({ command: name, replay: `${seed}` }),
    })),
  );
  const steps: Step[] = [];
  let now = 0;
  for (const step of search.steps(() => now / totalSeconds)) {
    const taken = seconds[step.command] as number;
    steps.push(step);
    now += taken;
    search.record({ step, seconds: taken, cpuSeconds: 0, hasPassed: true, log: "", temporary: "" });
  }
  return { names: steps.map(({ command }) => command), seeds: steps.map(({ replay }) => replay), search };
}

test("a search draws fresh seeds, and shares the time equally among its targets", () => {
  const { names, seeds } = playSearch({ short: 1, long: 10 }, 40);
  expect(names).toHaveLength(22);
  expect(names.filter((name) => name === "long")).toHaveLength(2);
  expect(new Set(seeds).size).toBeGreaterThan(20);
});

test("a target that runs alone has its share first, so that no lane waits for it", () => {
  expect(playSearch({ a: 5, b: 5, alone: 5 }, 30).names).toEqual(["alone", "alone", "a", "b", "a", "b"]);
  expect(playSearch({ alone: 5 }, 12).names).toEqual(["alone", "alone", "alone"]);
});

test("a search names the targets that it did not reach", () => {
  expect(playSearch({ first: 90, second: 90 }, 60).search.describe().split("\n")).toEqual([
    "Steps of each target:",
    "     1 in   1.5 min  first",
    "     0 in   0.0 min  second",
  ]);
});
