// Why a verdict may not mean what its reader takes it to mean.
import { formatOperation, OPERATIONS, type OperationKind } from "@steppe/cluster";
import { isSameJob } from "../schema/job.ts";
import type { ExpectationResult, FaultRecord, WriteSummary } from "../schema/result.ts";
import type { Allocation } from "../target/inventory.ts";
import { kindOf } from "../workloads/probe-kinds.ts";
import type { RunContext } from "./context.ts";
import { jobsIn } from "./leftovers.ts";

export function notesOnPlan({ plan, target }: RunContext): string[] {
  const earlier = target.faults.map(({ operation }) => formatOperation(operation)).join(", ");
  return [
    earlier !== "" && `These faults were active before the run, and are not part of its scenario: ${earlier}.`,
    plan.probes.length + plan.workloads.length === 0 &&
      !plan.checks.some(({ command }) => command) &&
      "The run has no probe, so it says nothing about any service.",
    plan.steps.length === 0 && "The run has no fault.",
  ].filter((it) => it !== false);
}

/** `running` are the allocations that ran when the test began. */
export function notesOnOtherJobs(context: RunContext, running: readonly Allocation[]): string[] {
  const others = running.filter((it) => !jobsIn(context, it.region).some((job) => isSameJob(it, job)));
  if (context.plan.jobs.length === 0 || others.length === 0) return [];
  const names = abbreviate(others.map(({ job, region }) => `${job} in ${region}`));
  return [`These jobs are not part of the scenario, and may have answered its probes: ${names}.`];
}

/** One note for each of these kinds of fault that leaves the traffic of tasks alone. */
export function notesOnKinds(kinds: readonly OperationKind[]): string[] {
  return [...new Set(kinds)].flatMap((kind) => {
    const { counterpart } = OPERATIONS[kind];
    if (counterpart === undefined) return [];
    return `Tasks were not affected by \`${kind}\`, which acts only on Steppe's own connections. To test their traffic too, use \`${counterpart}\`.`;
  });
}

export function notesOnHits(
  { plan: { jobs, probes } }: RunContext,
  faults: readonly FaultRecord[],
  running: readonly Allocation[],
): string[] {
  const isUnderTest = (it: Pick<Allocation, "job" | "namespace">): boolean =>
    jobs.length === 0 || jobs.some((job) => isSameJob(it, job));
  // A function may have done anything to the tasks, and the user's own probe may test something else.
  const mayHaveHit = faults.some(({ allocations }) => allocations?.some(isUnderTest) ?? true);
  if (faults.length === 0 || mayHaveHit) return [];
  if (jobs.length === 0 && probes.every((probe) => kindOf(probe).runsUserCode)) return [];
  const tested = running.filter(isUnderTest);
  const places = tested.length === 0 ? "" : ` The tasks ran on ${abbreviate(tested.map(({ node }) => node))}.`;
  const example = `crash job:${tested[0]?.job ?? "NAME"}`;
  return [
    `No fault hit a task under test.${places} To hit them, use a fault such as \`${example}\`, or -aim with a seed.`,
  ];
}

export function notesOnWrites(ledger: WriteSummary | undefined, judged: readonly ExpectationResult[]): string[] {
  if (!ledger?.lost || judged.every(({ status }) => status !== "violated")) return [];
  return [
    "The lost writes are Steppe's own: job registrations, variables and the run's test writes. They say nothing about your service's data. If the scenario deletes a region's state on purpose, set -max-lost-writes to unlimited.",
  ];
}

const NAMES_MAX = 10;

function abbreviate(names: readonly string[]): string {
  const unique = [...new Set(names)];
  const more = unique.length - NAMES_MAX;
  return `${unique.slice(0, NAMES_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
