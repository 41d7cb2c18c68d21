// The runner behind `.ci/run`, `npm run test:release` and `npm run test:search`. See docs/development/testing.md.
import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { parseArgs } from "node:util";
import { MILLISECOND, parseDuration } from "@steppe/model/time";
import { costsOf, overruns, recordCosts } from "./costs.ts";
import { type Result, ROOT, runSteps, type Step } from "./run-steps.ts";
import { Search } from "./search.ts";
import { TARGETS } from "./search-targets.ts";
import { describeResult, summarize } from "./summary.ts";
import { CHECKS, filesOf, GATE, preparation, RELEASE, type Tier, testSteps, withBackgroundEarly } from "./tiers.ts";

const HELP = `Usage: .ci/run [PATH… | --record]
       npm run test:release [-- PATH…]
       npm run test:search -- --for DURATION [TARGET…]

Needs root on Debian. Runs every step once, keeps the logs in .cache/test-logs, and exits with 1 if a step failed.

  PATH       Run only the files whose paths start with this.
  --record   If all steps pass, save their costs in tools/test-runner/costs.json.
  DURATION   Start steps for this long, as in 30m.
  TARGET     Search only this: ${TARGETS.map(({ name }) => name).join(", ")}.`;

/**
 * Tests on real parts wait for about half of their time, so one more than the processors keeps those busy. Still more
 * would cost CPU time: a cluster that waits for a processor lives longer, and its heartbeats go on.
 */
const LANES = availableParallelism() + 1;

interface Run {
  readonly steps: Iterable<Step>;
  readonly search?: Search;
}

function tierRun(tier: Tier, paths: readonly string[], project: string): Run {
  const unknown = paths.find((path) => filesOf(tier, [path]).length === 0);
  if (unknown !== undefined) usageError(`no file ${unknown}*.${tier.name}.test.ts`);
  const files = filesOf(tier, paths);
  const checks = tier === GATE && paths.length === 0 ? CHECKS : [];
  const steps = [...preparation(tier, files, project), ...checks, ...testSteps(tier, files, project)];
  return { steps: withBackgroundEarly(steps) };
}

function searchRun(duration: string | undefined, names: readonly string[], project: string): Run {
  const ms = (parseDuration(duration ?? "") ?? 0) / MILLISECOND;
  if (ms <= 0) usageError(`--for needs a duration, such as 30m${duration === undefined ? "" : `, not "${duration}"`}`);
  const unknown = names.find((name) => !TARGETS.some((it) => it.name === name));
  if (unknown !== undefined) usageError(`no target "${unknown}"`);
  const search = new Search(TARGETS.filter(({ name }) => names.length === 0 || names.includes(name)));
  function* steps(): Generator<Step> {
    yield* preparation(RELEASE, [], project);
    const startMs = performance.now();
    yield* search.steps(() => (performance.now() - startMs) / ms);
  }
  return { steps: steps(), search };
}

function usageError(problem: string): never {
  console.error(`${problem}\n\n${HELP}`);
  process.exit(2);
}

function readArguments(): {
  readonly values: { for?: string; record?: boolean; help?: boolean };
  readonly positionals: string[];
} {
  try {
    return parseArgs({
      allowPositionals: true,
      options: { for: { type: "string" }, record: { type: "boolean" }, help: { type: "boolean" } },
    });
  } catch (error) {
    return usageError((error as Error).message);
  }
}

async function main(): Promise<number> {
  const { values, positionals } = readArguments();
  const [kind, ...selection] = positionals;
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  const isWholeGate = kind === "gate" && selection.length === 0;
  if (values.record && !isWholeGate) usageError("--record needs the whole gate");
  const project = mkdtempSync(join(tmpdir(), "steppe-package-"));
  process.once("exit", () => rmSync(project, { recursive: true, force: true }));
  const run =
    kind === "search"
      ? searchRun(values.for, selection, project)
      : tierRun(kind === "gate" ? GATE : RELEASE, selection, project);

  process.env.PATH = [join(ROOT, "node_modules/.bin"), process.env.PATH, "/usr/sbin"].join(delimiter);
  // vitest.config.ts sets the same cache, but only after Vitest itself has been compiled.
  process.env.NODE_COMPILE_CACHE ??= join(ROOT, ".cache/compile");
  // The terminal also sends Ctrl-C to the steps.
  const interrupt = new AbortController();
  process.once("SIGINT", () => interrupt.abort());
  const logs = join(ROOT, ".cache/test-logs", `${kind}-${new Date().toISOString().replace(/\W/g, "").slice(0, 15)}`);
  console.log(`Running ${LANES} steps at a time. Logs: ${logs}`);
  const results: Result[] = [];
  await runSteps(run.steps, {
    lanes: LANES,
    logs,
    signal: interrupt.signal,
    onResult(result) {
      results.push(result);
      run.search?.record(result);
      console.log(describeResult(result));
    },
  });
  const hasPassed = results.every((result) => result.hasPassed);
  if (run.search !== undefined) console.log(`\n${run.search.describe()}`);
  if (isWholeGate && !interrupt.signal.aborted) {
    const costs = costsOf(results);
    if (values.record && hasPassed) recordCosts(costs);
    // Only the record is held to the budgets, by a test: a verdict must not depend on this machine's speed.
    for (const line of overruns(costs)) console.log(line);
  }
  console.log(`\n${summarize(results, process.uptime())}`);
  if (!interrupt.signal.aborted) return hasPassed ? 0 : 1;
  console.log("Interrupted: the other steps did not run to their end.");
  return 130;
}

process.exitCode = await main();
