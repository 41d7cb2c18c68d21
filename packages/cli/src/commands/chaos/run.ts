import { existsSync } from "node:fs";
import { constants } from "node:os";
import {
  beginReport,
  describeResult,
  emptyResult,
  formatScenario,
  messageOf,
  planScenario,
  readScenario,
  temporaryReportFolder,
  writeReport,
} from "@steppe/cluster/chaos";
import { readArguments, UsageError } from "../../command-line.ts";
import { UP_HELP } from "../cluster/up-flags.ts";
import { chooseCluster } from "./choose-cluster.ts";
import { FLAGS, withFlags } from "./flags.ts";

export const usage = `Usage: steppe chaos run [options] [SCENARIO]

  Runs jobs, waits until the probes pass, then injects faults while it probes.

    steppe chaos run -job shop.nomad.hcl -probe service:shop/health -fault 'crash eu' -max-outage 5s
    steppe chaos run -job shop.nomad.hcl -probe service:shop/ -seed 7 -duration 5m
    steppe chaos run scenario.hcl

  Exit codes: 0 expectations held; 3 one was violated; 1 could not run; 130 interrupted.

What to test:
  SCENARIO             A scenario file. Flags override its options, and add jobs, probes and faults.
  -job FILE            A job in HCL or JSON; repeatable.
  -var NAME=VALUE      A variable of the job files; repeatable.
  -var-file PATH       A file of such variables; repeatable.
  -probe PROBE         A URL, a shell command, or service:NAME/PATH, which passes while an instance
                       listed by any reachable region answers 2xx; repeatable.
  -ready-timeout 2m    How long jobs and probes may take to come up.

Faults:
  -fault 'crash eu'    An operation of "steppe cluster"; repeatable. Faults are spread over the run and
                       last to its end, unless timed: 'crash eu -at 5s -for 10s'.
  -seed N              Random faults, one at a time. The same seed gives the same faults.
  -kinds crash,cut     The kinds that the seed draws from. Default: kill, stop, pause, crash, freeze, cut, slow.
  -overlap             Let the seed break several regions at once.
  -duration 30s        Default: 30s, or 10s past the last timed step.

Expectations:
  -max-outage 5s       Longest outage of each probe, or "unlimited". Default 5s, unless one of the next
                       two is given. An outage that never ends violates any limit.
  -min-availability 99%
                       Share of the run without an outage.
  -max-recovery 10s    How long an outage may go on once its fault is undone.
  -max-latency 200ms   Of each probe's 99th percentile.
  -max-lost-writes N, -max-doubled-writes N, -max-unchecked-writes N
                       Of acknowledged writes. Default 0, 0 and unlimited.

Output:
  -report DIR          For the HTML page, JSON, JUnit XML, logs and scenario.hcl. Default: a temporary folder.
  -json                Print the result as JSON. Progress goes to standard error.

The cluster that is up is used. If there is none, one is started and removed afterwards:
  -dir DIR             The cluster's folder.
${UP_HELP.replace(/^ {2}/gm, "").replace("Default 4646", "Default 0")}`;

const EXIT_CODES = { passed: 0, error: 1, violated: 3 } as const;

export async function run(args: readonly string[]): Promise<number> {
  const [flags, [file, extra]] = readArguments(args, FLAGS);
  if (args.length === 0) throw new UsageError("give a scenario file, or -job, -probe and -fault");
  if (file !== undefined && !existsSync(file) && flags.fault.some((it) => !it.includes(" "))) {
    throw new UsageError("a fault needs quotes: -fault 'crash eu'");
  }
  if (extra !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(extra)}`);
  const plan = await planScenario(withFlags(file === undefined ? {} : await readScenario(file), flags));
  const runOnCluster = await chooseCluster(plan, flags, tell);
  const report = flags.report ?? (await temporaryReportFolder());
  await beginReport(report, formatScenario(plan));
  const signal = interruption();
  const result = await runOnCluster({ report, signal, onProgress: tell }).catch(async (error: unknown) => {
    const unstarted = signal.aborted ? emptyResult(plan, "interrupted") : emptyResult(plan, "error", messageOf(error));
    return { ...(await writeReport(unstarted, report)), report };
  });
  if (flags.json) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
  (flags.json || result.verdict === "error" ? process.stderr : process.stdout).write(`\n${describeResult(result)}\n`);
  return result.verdict === "interrupted" ? signal.reason : EXIT_CODES[result.verdict];
}

function tell(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Aborts with the exit code that a shell gives for the signal. */
function interruption(): AbortSignal {
  const controller = new AbortController();
  // A closed terminal or pipe must not keep faults from being undone.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // Not `once`: npm and `timeout` pass on a signal that the whole process group has already received.
    process.on(name, () => {
      tell("Interrupted: cleaning up and writing the report");
      controller.abort(128 + constants.signals[name]);
    });
  }
  return controller.signal;
}
