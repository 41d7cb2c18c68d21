import { describeFault } from "./faults/faults.ts";
import type { RunResult } from "./run.ts";
import type { Shrunk } from "./shrink.ts";

/** How many of the trace's last lines a failure report shows. */
const TAIL = 40;

/** The report of a failed seed: the violations, the faults needed to reproduce them, and the end of the trace. */
export function reportFailure(seed: number, faultsBefore: number, { plan, result, runs }: Shrunk): string {
  const { regions } = plan.world;
  const shape = regions.map(
    ({ name, servers, workers, nodes }) => `${name}: ${servers} servers, ${workers} workers, ${nodes} nodes`,
  );
  const failures = result.failures.map(
    ({ check, text, atMs }) => `  ${check} at ${(atMs / 1000).toFixed(3)} s: ${text}`,
  );
  return [
    `seed ${seed} failed`,
    ...failures,
    `regions: ${shape.join("; ")}`,
    `faults: ${plan.faults.length} of ${faultsBefore} are enough (found in ${runs} runs)`,
    ...plan.faults.map((fault) => `  at ${(fault.atMs / 1000).toFixed(3)} s ${describeFault(fault)}`),
    "what happened last:",
    ...result.trace.slice(-TAIL).map((line) => `  ${line}`),
    `replay it with: npm run sim -- ${plan.failover ? "--failover " : ""}${plan.singleton ? "--singleton " : ""}--seed ${seed} --trace`,
  ].join("\n");
}

/** Summarizes a run in one line. */
export function summary({
  digest,
  events,
  entries,
  operations,
  blockingAnswers,
  launches,
  terms,
  reached,
  tookMs,
}: RunResult): string {
  return (
    `${(tookMs / 1000).toFixed(0)} virtual seconds, ${events} events, ${entries} log entries, ${terms} lease terms, ${reached["log rebuild"] ?? 0} rebuilds, ` +
    `${operations} register operations, ${blockingAnswers} blocking answers, ${launches} launches, digest ${digest.toString(16)}`
  );
}
