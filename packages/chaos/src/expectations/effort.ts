// How hard a workload looked, and whether that is far less than real bugs need: see docs/testing/track-record.md.
import { counted, dataTypeOf, isModel, type Operation } from "@steppe/checkers";
import { type Effort, effectMsOf, type FaultRecord, type WorkloadResult } from "../schema/result.ts";

/** Well below the least that a run of the track record had. */
const OVERLAPPING_TRANSACTIONS_MIN = 1_000;
const ACKNOWLEDGED_MIN = 50;

export function effortOf(operations: readonly Operation[], faults: readonly FaultRecord[]): Effort {
  const acknowledged = operations.filter(({ outcome }) => outcome === "ok").sort((a, b) => a.start - b.start);
  let [overlapping, lastEnd] = [0, -Infinity];
  for (const [n, { start, end = start }] of acknowledged.entries()) {
    if (start < lastEnd || (acknowledged[n + 1]?.start ?? Infinity) < end) overlapping++;
    lastEnd = Math.max(lastEnd, end);
  }
  const inFlightAt = (ms: number): number =>
    operations.filter(({ start, end = Infinity }) => start <= ms && ms <= end).length;
  const inFlight = faults.map(effectMsOf).map(inFlightAt);
  return { operations: operations.length, acknowledged: acknowledged.length, overlapping, inFlight };
}

export function describeEffort({ operations, acknowledged, overlapping, inFlight }: Effort): string {
  const [ok, overlapped] = [acknowledged, overlapping].map((it) => it.toLocaleString("en-US"));
  const atSteps = inFlight.length === 0 ? "" : `; in flight at each step: ${inFlight.join(", ")}`;
  return `${counted(operations, "operation")}, ${ok} acknowledged, ${overlapped} of those overlapping${atSteps}`;
}

/** For runs that passed. The trials of a search count together. */
export function notesOnEffort(
  runs: readonly { workloads?: readonly WorkloadResult[] | undefined; faults: readonly FaultRecord[] }[],
): string[] {
  return (runs[0]?.workloads ?? []).flatMap(({ name, model, effort }, n) => {
    const efforts = runs.flatMap(({ workloads }) => workloads?.[n]?.effort ?? []);
    const total = (field: "acknowledged" | "overlapping"): number => efforts.reduce((sum, it) => sum + it[field], 0);
    const atOutages = runs.flatMap(
      ({ faults }, run) => efforts[run]?.inFlight.filter((_, step) => faults[step]?.stoppedMs !== undefined) ?? [],
    );
    const gaps = [
      total("acknowledged") < ACKNOWLEDGED_MIN &&
        `it has ${counted(total("acknowledged"), "acknowledged operation")}, and known bugs were found with hundreds`,
      isModel(model) &&
        dataTypeOf(model) === "lists" &&
        total("overlapping") < OVERLAPPING_TRANSACTIONS_MIN &&
        `${counted(total("overlapping"), "committed transaction")} overlapped, and a known bug of isolation needs thousands`,
      atOutages.length > 0 &&
        atOutages.every((it) => it === 0) &&
        "no operation was in flight when a machine went down, so an early acknowledgement would be missed",
    ].filter(Boolean);
    if (effort === undefined || gaps.length === 0) return [];
    return `The pass of workload ${name} is weak evidence: ${gaps.join("; ")}. Use a long-lived \`client\` without a \`rate\`, more \`clients\`, or a longer run.`;
  });
}
