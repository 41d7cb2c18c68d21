import type { JobReason, Reason } from "@steppe/api-client";
import { styled } from "./print.ts";

/** Names its region if the job has several. */
export type RegionalReason = JobReason & { readonly Region?: string | undefined };

const LABELS: Readonly<Record<Reason["kind"], string>> = {
  unscheduled: "Waiting",
  unplaced: "Waiting",
  waiting: "Waiting",
  failed: "Failing",
  restarting: "Failing",
  unhealthy: "Failing",
  restarted: "Restarted",
};

/** Prints a paragraph on why a job is not running, or nothing if there are no reasons. */
export function printReasons(reasons: readonly RegionalReason[]): void {
  printProblems(reasons.map(reasonLine));
}

/** Prints the lines as one red paragraph, or nothing if there are none. */
export function printProblems(lines: readonly string[], stream: NodeJS.WriteStream = process.stdout): void {
  if (lines.length > 0) stream.write(`${styled(["bold", "red"], lines.join("\n"), stream)}\n\n`);
}

export function reasonLine(reason: RegionalReason): string {
  const region = reason.Region === undefined ? "" : ` in ${reason.Region}`;
  const label = reason.rolledBack === undefined ? LABELS[reason.kind] : `Version ${reason.rolledBack} was rolled back`;
  return `${label}${region}: ${reason.text}`;
}
