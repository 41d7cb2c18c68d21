// How much a workload tested, and notes on a pass that rests on little. The runs of the track record, in
// docs/testing/databases.md, needed this many acknowledged writes:
//
//   1,600 to 15,100  anomalies of isolation: ten fast clients, and many new lists
//   260 to 690       an early acknowledgement: a power loss on a slow disk, with writes in flight
//   180 to 1,490     a commit that only the next one syncs: a power loss while the service is idle
//   95 to 950        other lost or failed writes: one fault in the right place
import { counted, dataTypeOf, isModel, type Operation, seconds } from "@steppe/checkers";
import { abbreviate } from "../abbreviate.ts";
import { type Effort, effectMsOf, type FaultRecord, type WorkloadResult } from "../schema/result.ts";
import { instanceOf, isWrite } from "./operations.ts";

/** Well below the least that a run of the track record had. */
const OVERLAPPING_TRANSACTIONS_MIN = 1_000;
const ACKNOWLEDGED_MIN = 50;

interface Run {
  readonly workloads?: readonly WorkloadResult[] | undefined;
  readonly faults: readonly FaultRecord[];
}

/** Counts the whole history, as the models do, so that "acknowledged" is the same number in both. */
export function effortOf(operations: readonly Operation[], faults: readonly FaultRecord[]): Effort {
  const succeeded = operations.filter(({ outcome }) => outcome === "ok").sort((a, b) => a.start - b.start);
  let [overlapping, lastEnd] = [0, -Infinity];
  for (const [n, { start, end = start }] of succeeded.entries()) {
    if (start < lastEnd || (succeeded[n + 1]?.start ?? Infinity) < end) overlapping++;
    lastEnd = Math.max(lastEnd, end);
  }
  const writes = operations.filter(isWrite);
  const values = writes.flatMap(({ call }) => (call as { readonly value?: unknown }).value ?? []);
  return {
    operations: operations.length,
    acknowledged: succeeded.filter(isWrite).length,
    overlapping,
    inFlight: faults.map((it) => countInFlight(writes, succeeded, it)),
    retries: values.length - new Set(values).size,
  };
}

/**
 * A fault takes hold at an unknown moment of its injection, such as while `docker pause` runs. A write that begins after
 * that moment only waits for a service that has already stopped. So a write counts only if it began before the
 * injection, or before the last reply of its instance.
 */
function countInFlight(writes: readonly Operation[], succeeded: readonly Operation[], fault: FaultRecord): number {
  const [fromMs, effectMs] = [fault.stoppingMs ?? fault.stoppedMs ?? fault.startMs, effectMsOf(fault)];
  const replies = succeeded.filter(({ end = Infinity }) => fromMs < end && end <= effectMs);
  const isInTime = (write: Operation): boolean =>
    write.start <= fromMs ||
    replies.some((it) => write.start < (it.end as number) && instanceOf(it) === instanceOf(write));
  // The writes before the test end at 0.
  const open = writes.filter(({ start, end = Infinity }) => end !== 0 && start <= effectMs && effectMs <= end);
  return open.filter(isInTime).length;
}

export function describeEffort({ operations, acknowledged, overlapping, inFlight, retries }: Effort): string {
  const overlapped = overlapping.toLocaleString("en-US");
  return [
    `${counted(acknowledged, "acknowledged write")} in ${counted(operations, "operation")}, ${overlapped} overlapping`,
    inFlight.length > 0 && `writes in flight at each step: ${inFlight.join(", ")}`,
    retries !== undefined && (retries === 0 ? "no value sent twice" : `values sent again ${counted(retries, "time")}`),
  ]
    .filter(Boolean)
    .join("; ");
}

/** For runs that passed. The trials of a search count together. */
export function notesOnEffort(runs: readonly Run[]): string[] {
  return (runs[0]?.workloads ?? []).flatMap((workload, n) => {
    const results = runs.flatMap(({ workloads }) => workloads?.[n] ?? []);
    return [
      ...notesOnWeakness(workload, runs, n),
      ...notesOnCases(results, describeUnserved),
      ...notesOnCases(results, describeStall),
    ];
  });
}

function notesOnWeakness({ name, model, effort }: WorkloadResult, runs: readonly Run[], n: number): string[] {
  const efforts = runs.flatMap(({ workloads }) => workloads?.[n]?.effort ?? []);
  const total = (field: "acknowledged" | "overlapping"): number => efforts.reduce((sum, it) => sum + it[field], 0);
  const atOutages = runs.flatMap(
    ({ faults }, run) => efforts[run]?.inFlight.filter((_, step) => faults[step]?.stoppedMs !== undefined) ?? [],
  );
  const gaps = [
    total("acknowledged") < ACKNOWLEDGED_MIN &&
      `it has ${counted(total("acknowledged"), "acknowledged write")}, and known bugs were found with hundreds`,
    isModel(model) &&
      dataTypeOf(model) === "lists" &&
      total("overlapping") < OVERLAPPING_TRANSACTIONS_MIN &&
      `${counted(total("overlapping"), "committed transaction")} overlapped, and a known bug of isolation needs thousands`,
    atOutages.length > 0 &&
      atOutages.every((it) => it === 0) &&
      "no write is known to have been in flight when a machine went down, so an early acknowledgement could be missed",
  ].filter(Boolean);
  if (effort === undefined || gaps.length === 0) return [];
  return [
    `The pass of workload ${name} is weak evidence: ${gaps.join("; ")}. Use a long-lived \`client\` without a \`rate\`, more \`clients\`, or a longer run.`,
  ];
}

/** The note on the first run that needs one. For a search, it also says how many trials do. */
function notesOnCases(results: readonly WorkloadResult[], describe: (it: WorkloadResult) => string | false): string[] {
  const notes = results.map(describe).filter((it) => it !== false);
  const share =
    results.length > 1 ? ` This happened in ${notes.length} of the ${results.length} trials that passed.` : "";
  return notes.slice(0, 1).map((it) => it + share);
}

function describeUnserved({ name, unserved = [] }: WorkloadResult): string | false {
  return (
    unserved[0] !== undefined &&
    `No operation of workload ${name} succeeded on ${abbreviate(unserved.map(({ instance }) => instance))}, so the pass rests on the other instances; last error: ${unserved[0].error}. That is expected of a secondary that refuses clients, but a member that never joined looks the same. To require answers from all instances, set \`min_instances\` to their number.`
  );
}

function describeStall({ name, stall }: WorkloadResult): string | false {
  return (
    stall !== undefined &&
    `Workload ${name} had no write acknowledged for ${seconds(stall.endMs - stall.startMs)} from ${seconds(stall.startMs)} on, although no fault was in effect; last error: ${stall.error}. A workload sets no limit on such an outage. To set one, add a probe.`
  );
}
