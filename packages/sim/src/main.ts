// npm run sim: simulates regions under faults, seed after seed.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { failoverPlanOf } from "./failover/plan.ts";
import { recordRates } from "./mutants/rates.ts";
import { runSeeds, type SeedOutcome } from "./pool.ts";
import { reportFailure, summary } from "./report.ts";
import { planOf, run } from "./run.ts";
import { shrinkPlan } from "./shrink.ts";
import { singletonPlanOf } from "./singleton/plan.ts";
import { describeReached, type Reached, unreached } from "./situations.ts";

/** A smaller batch may miss a situation by chance. */
const BATCH_LEAST = 100;

const HELP = `Usage: npm run sim -- [options]

Runs regions of servers, workers and nodes in virtual time, with faults, and checks what they promise.
Everything about a run follows from its seed. Exits with 1 when a seed fails,
or when a batch of ${BATCH_LEAST} or more seeds never reaches one of the situations that it lists.

Options:
  --seeds N     run N seeds (default 100)
  --first N     the first of them (default 1)
  --seed N      run this seed alone, twice, and show that both runs are the same
  --failover    simulate regional failover, and its operator, in three to five regions
  --singleton   simulate a singleton job, and its operator, with three to five voting regions
  --mutants     measure how often the checks catch each deliberate bug, and record the rates
  --only TEXT   with --mutants: only those whose names contain the text
  --trace       with --seed: print all that happened
  --threads N   seeds at one time (default: one a processor)
  --help        this text
`;

const REPORT_MS = 5000;

const { values } = parseArgs({
  options: {
    seeds: { type: "string" },
    first: { type: "string" },
    seed: { type: "string" },
    failover: { type: "boolean", default: false },
    singleton: { type: "boolean", default: false },
    mutants: { type: "boolean", default: false },
    only: { type: "string", default: "" },
    trace: { type: "boolean", default: false },
    threads: { type: "string" },
    help: { type: "boolean", default: false },
  },
});

if (values.failover && values.singleton) usageError("give either --failover or --singleton");
const simulation = values.failover ? "failover" : values.singleton ? "singleton" : "workload";
const drawPlan = { workload: planOf, failover: failoverPlanOf, singleton: singletonPlanOf }[simulation];
const threads = whole("--threads", values.threads ?? String(availableParallelism()));

if (values.help) process.stdout.write(HELP);
else if (values.seed !== undefined) process.exitCode = await replay(whole("--seed", values.seed), values.trace);
else if (values.mutants) process.exitCode = (await recordRates(values.only, threads, say)) ? 0 : 1;
else process.exitCode = await runMany(whole("--first", values.first ?? "1"), whole("--seeds", values.seeds ?? "100"));

function whole(option: string, text: string): number {
  return /^\d+$/.test(text) ? Number(text) : usageError(`${option} needs a whole number, not "${text}"`);
}

function usageError(problem: string): never {
  process.stderr.write(`sim: ${problem}\n${HELP}`);
  process.exit(2);
}

async function replay(seed: number, trace: boolean): Promise<number> {
  const plan = drawPlan(seed);
  const result = await run(plan, { verbose: trace });
  if (trace) say(result.trace.join("\n"));
  const again = await run(plan, { verbose: trace });
  say(`seed ${seed}: ${summary(result)}`);
  say(again.digest === result.digest ? "a second run was the same" : `a second run differed: ${summary(again)}`);
  if (result.failures.length === 0) return again.digest === result.digest ? 0 : 1;
  say(reportFailure(seed, plan.faults.length, await shrinkPlan(plan, result)));
  return 1;
}

async function runMany(first: number, count: number): Promise<number> {
  const begunMs = performance.now();
  const failed: number[] = [];
  const runs: Reached[] = [];
  const sum = { seeds: 0, events: 0, operations: 0 };
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort());
  const progress = () => {
    const seconds = (performance.now() - begunMs) / 1000;
    const rate = `${(sum.seeds / seconds).toFixed(1)} seeds/s`;
    const counts = `${sum.events} events, ${sum.operations} register operations`;
    say(`${sum.seeds}/${count} seeds in ${seconds.toFixed(0)} s (${rate}), ${failed.length} failed; ${counts}`);
  };
  const timer = setInterval(progress, REPORT_MS);
  const done = ({ seed, failures, report, events, operations, reached }: SeedOutcome) => {
    runs.push(reached);
    sum.seeds += 1;
    sum.events += events;
    sum.operations += operations;
    if (failures.length === 0) return;
    failed.push(seed);
    say(report);
  };
  await runSeeds(
    Array.from({ length: count }, (_, n) => drawPlan(first + n)),
    threads,
    done,
    stop.signal,
  );
  clearInterval(timer);
  say(describeReached(simulation, runs));
  progress();
  const missed = runs.length >= BATCH_LEAST ? unreached(simulation, runs) : [];
  if (missed.length > 0) say(`no seed reached: ${missed.join(", ")}`);
  if (failed.length > 0) say(`failed seeds: ${failed.join(", ")}`);
  return failed.length === 0 && missed.length === 0 && sum.seeds === count ? 0 : 1;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
