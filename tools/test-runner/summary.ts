import { readFileSync } from "node:fs";
import type { Result } from "./run-steps.ts";

const COSTLIEST = 10;
const EXCERPT_LINES = 60;

/** One line, as a step ends. */
export function describeResult({ step, hasPassed, seconds, cpuSeconds }: Result): string {
  const column = (value: number) => `${value.toFixed(0).padStart(5)} s`;
  return `${hasPassed ? "passed" : "FAILED"} ${column(seconds)} ${column(cpuSeconds)} CPU  ${step.replay}`;
}

/** The end of a run. What failed comes last, because CI services show the last lines. */
export function summarize(results: readonly Result[], seconds: number): string {
  const costliest = results.toSorted((a, b) => b.cpuSeconds - a.cpuSeconds).slice(0, COSTLIEST);
  const failed = results.filter(({ hasPassed }) => !hasPassed);
  const tests = results.reduce((sum, it) => sum + passedTestsOf(it), 0);
  const counts = `${results.length - failed.length} steps passed, ${failed.length} failed`;
  const cpuSeconds = results.reduce((sum, it) => sum + it.cpuSeconds, 0);
  const times = `${(seconds / 60).toFixed(1)} min and ${(cpuSeconds / 60).toFixed(1)} min of CPU time`;
  return [
    ["Steps with the most CPU time:", ...costliest.map(describeResult)],
    ...failed.map((it) => [`==> ${it.log}`, ...linesOf(it).slice(-EXCERPT_LINES)]),
    ...failed.map(describeFailure),
    [`${counts}, in ${times}.${tests > 0 ? ` ${tests} tests passed.` : ""}`],
  ]
    .map((lines) => lines.join("\n"))
    .join("\n\n");
}

function describeFailure(result: Result): string[] {
  const failedTests = linesOf(result).flatMap((line) => /^ FAIL +(?:\|\w+\| +)?(.*)/.exec(line)?.[1] ?? []);
  return [
    `FAILED. To repeat it: ${result.step.replay}`,
    ...[...new Set(failedTests)].map((name) => `  test:  ${name}`),
    `  log:   ${result.log}`,
    `  files: ${result.temporary}`,
  ];
}

/** As vitest counts them. */
function passedTestsOf({ log }: Result): number {
  return Number(/^ +Tests .*?(\d+) passed/m.exec(readFileSync(log, "utf8"))?.[1] ?? 0);
}

function linesOf({ log }: Result): string[] {
  return readFileSync(log, "utf8").trimEnd().split("\n");
}
