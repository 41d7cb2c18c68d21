import { readFileSync } from "node:fs";
import type { Result } from "./run-steps.ts";

const SLOWEST = 10;
const EXCERPT_LINES = 60;

/** One line, as a step ends. */
export function describeResult({ step, hasPassed, seconds }: Result): string {
  return `${hasPassed ? "passed" : "FAILED"} ${seconds.toFixed(0).padStart(5)} s  ${step.replay}`;
}

/** The end of a run. What failed comes last, because CI services show the last lines. */
export function summarize(results: readonly Result[], seconds: number): string {
  const slowest = results.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST);
  const failed = results.filter(({ hasPassed }) => !hasPassed);
  const tests = results.reduce((sum, it) => sum + passedTestsOf(it), 0);
  const counts = `${results.length - failed.length} steps passed, ${failed.length} failed`;
  return [
    ["Slowest steps:", ...slowest.map(describeResult)],
    ...failed.map((it) => [`==> ${it.log}`, ...linesOf(it).slice(-EXCERPT_LINES)]),
    ...failed.map(describeFailure),
    [`${counts}, in ${(seconds / 60).toFixed(1)} min.${tests > 0 ? ` ${tests} tests passed.` : ""}`],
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
