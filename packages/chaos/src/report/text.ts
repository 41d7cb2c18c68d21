import { join } from "node:path";
import { seconds } from "@steppe/checkers";
import type { ChaosResult, ExpectationResult, FaultRecord } from "../schema/result.ts";
import { FILES } from "./folder.ts";
import { formatStep } from "./format.ts";

const VIOLATIONS_SHOWN = 5;
const STEPS_SHOWN = 20;
const HITS_SHOWN = 3;
const STATUS_WIDTH = "unchecked  ".length;

/** Formats a result as `steppe chaos run` prints it. Useful as the message of an assertion. */
export function describeResult(result: ChaosResult): string {
  const { expectations, notes, report, durationMs } = result;
  const sections = [
    describeSteps(result.faults),
    durationMs === 0 ? [] : expectations.flatMap(describeExpectation),
    notes.map((note) => `Note: ${note}`),
    [describeVerdict(result), ...(report === undefined ? [] : describeReport(report))],
  ];
  return sections.flatMap((lines) => lines.join("\n") || []).join("\n\n");
}

function describeSteps(steps: readonly FaultRecord[]): string[] {
  const lines = steps.slice(0, STEPS_SHOWN).map((it) => formatStep(it, HITS_SHOWN));
  const rest = steps.slice(STEPS_SHOWN);
  const misses = rest.filter(({ allocations }) => allocations?.length === 0);
  if (rest.length > 0) lines.push(`and ${rest.length} more, of which ${misses.length} hit no task`);
  return lines.map((it) => `${"step".padEnd(STATUS_WIDTH)}${it}`);
}

function describeExpectation({ name, status, observed, violations }: ExpectationResult): string[] {
  const details = violations.slice(0, VIOLATIONS_SHOWN).map(({ atMs, text }) => `at ${seconds(atMs)}: ${text}`);
  if (violations.length > VIOLATIONS_SHOWN) details.push(`and ${violations.length - VIOLATIONS_SHOWN} more`);
  const label = status === "violated" ? "VIOLATED" : status;
  return [
    `${label.padEnd(STATUS_WIDTH)}${name} (${observed})`,
    ...details.map((it) => `${" ".repeat(STATUS_WIDTH)}${it}`),
  ];
}

function describeVerdict({ verdict, error, expectations, durationMs }: ChaosResult): string {
  const share = (status: ExpectationResult["status"]): string =>
    `${expectations.filter((it) => it.status === status).length} of ${expectations.length} expectations ${status}`;
  switch (verdict) {
    case "passed":
      return `Passed: ${share("held")}.`;
    case "violated":
      return `Failed: ${share("violated")}.`;
    case "interrupted":
      return durationMs === 0 ? "Interrupted before the test began." : `Interrupted after ${seconds(durationMs)}.`;
    case "error":
      return `Could not run: ${error}`;
  }
}

function describeReport(folder: string): string[] {
  const path = join(folder, FILES.scenario);
  const quoted = /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
  return [`Report: ${join(folder, FILES.page)}`, `Replay: steppe chaos run ${quoted}`];
}
