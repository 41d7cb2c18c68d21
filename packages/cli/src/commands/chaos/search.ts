import { randomInt } from "node:crypto";
import {
  clearReport,
  describeSearch,
  PATTERN_NAMES,
  planScenario,
  planTrials,
  readScenario,
  redactJson,
  SEARCH_KINDS,
  Search,
  secretsOf,
  THIS_MACHINE,
  TIME,
  temporaryReportFolder,
} from "@steppe/chaos";
import { command } from "../../command.ts";
import { UsageError } from "../../command-line.ts";
import { flag, section } from "../../flag.ts";
import { chooseTrialCluster } from "./choose-cluster.ts";
import { durationOf, SHARED_FLAGS, withFlags } from "./flags.ts";
import { EXIT_CODES, interruption, log, logWarnings } from "./process.ts";

const FOR_MS = 600_000;
const REPLAYS = 3;

export const search = command({
  usage: "chaos search [options] [SCENARIO]",
  description: `Search for faults that violate a scenario's expectations. Each trial runs on a new cluster, with faults that
  are aimed at the tasks of the jobs. A violation is shrunk to the fewest and shortest faults that still cause it, and
  written as a scenario file. If SCENARIO has faults of its own, they are the first trial.

    steppe chaos search -for 10m -report out/ scenario.hcl

  Exit codes: 0 no violation was found; 3 one was; 1 the search could not run or was inconclusive; 130 interrupted before
  one was found.`,
  flags: {
    ...section("Search", {
      for: flag.text("10m", "Start no new trial after this long. Default: 10m."),
      kinds: flag.list(
        "partition,crash",
        `The kinds of fault to try: operations such as power-loss, the patterns ${PATTERN_NAMES.join(", ")}, and the names of
        the scenario's fault blocks. Default: ${SEARCH_KINDS.join(", ")}, and every pattern and block that applies.`,
      ),
      parallel: flag.text("N", "How many trials to run at once. Default: as many as the machine carries."),
      seed: flag.text("N", "The same seed gives the same trials. Default: a random one."),
      "shrink-for": flag.text("10m", "Stop shrinking a violation after this long. Default: 10m."),
      replays: flag.text("3", "How often to run the shrunk scenario, to see how often it fails. Default: 3."),
    }),
    ...SHARED_FLAGS.subject,
    ...SHARED_FLAGS.expectations,
    ...SHARED_FLAGS.output,
    ...SHARED_FLAGS.cluster,
  },
  async run({ flags, names: [file, extra], args }) {
    if (args.length === 0) throw new UsageError("expected a scenario file, or -job and -probe");
    if (extra !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(extra)}`);
    if (!/^\d+$/.test(flags.replays ?? "0"))
      throw new UsageError(`-replays must be a whole number, got ${JSON.stringify(flags.replays)}`);
    if (!/^[1-9]\d*$/.test(flags.parallel ?? "1"))
      throw new UsageError(`-parallel must be a whole number of at least 1, got ${JSON.stringify(flags.parallel)}`);
    const limits = {
      forMs: durationOf("for", flags.for) ?? FOR_MS,
      shrinkForMs: durationOf("shrink-for", flags["shrink-for"], TIME) ?? FOR_MS,
      replays: Number(flags.replays ?? REPLAYS),
    };
    const given = withFlags(file === undefined ? {} : await readScenario(file), { ...flags, fault: [] });
    const { seed = randomInt(1_000_000), kinds, overlap: _, aim: __, ...scenario } = given;
    const planOf = planTrials(await planScenario(scenario), seed, kinds?.length ? kinds : undefined);
    const { run, shared } = await chooseTrialCluster(planOf(0), flags);
    const parallel = parallelismOf(flags.parallel, shared);
    const report = flags.report ?? (await temporaryReportFolder());
    await clearReport(report, true);
    logWarnings();
    // Each cluster adds an exit listener, so parallel trials could exceed Node's default limit.
    process.setMaxListeners(0);
    const signal = interruption();
    log(`Searching with seed ${seed}`);
    // The search quotes the commands of its steps.
    const secrets = await secretsOf(planOf(0));
    const found = await new Search({
      ...limits,
      seed,
      planOf,
      run,
      report,
      signal,
      log: (line) => log(redactJson(line, secrets)),
      parallel,
      machine: THIS_MACHINE,
    }).run();
    const result = redactJson(found, secrets);
    if (flags.json) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
    (flags.json || result.verdict === "error" ? process.stderr : process.stdout).write(`\n${describeSearch(result)}\n`);
    return result.verdict === "interrupted" ? signal.reason : EXIT_CODES[result.verdict];
  },
});

/**
 * How many trials to run at once: one if they would share a resource such as a port. `-parallel` overrides that,
 * because `shared` is only guessed from the scenario.
 */
function parallelismOf(given: string | undefined, shared: string | undefined): number | undefined {
  if (shared === undefined || given === "1") return given === undefined ? undefined : Number(given);
  log(
    given === undefined
      ? `Running one trial at a time, because they would share ${shared}`
      : `Warning: trials that run at once share ${shared}`,
  );
  return Number(given ?? 1);
}
