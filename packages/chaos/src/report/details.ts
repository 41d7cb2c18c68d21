// What the page shows beyond the result. It is plain JSON, so that it can be redacted like the result.
import type { LostValue } from "@steppe/checkers";
import type { WorkloadHistory } from "../expectations/workloads.ts";
import type { ChaosResult } from "../schema/result.ts";
import { type Activity, activityOf } from "./activity.ts";
import type { ServiceLog } from "./service-log.ts";

export interface Details {
  /** The length of the time axis. */
  readonly widthMs: number;
  readonly activities: readonly Activity[];
  readonly serviceLogs: readonly ServiceLog[];
}

export interface DetailSources {
  readonly histories?: readonly WorkloadHistory[] | undefined;
  /** By workload. */
  readonly lost?: ReadonlyMap<string, readonly LostValue[]> | undefined;
  readonly serviceLogs?: readonly ServiceLog[];
}

export function detailsOf(
  result: ChaosResult,
  { histories = [], lost, serviceLogs = [] }: DetailSources = {},
): Details {
  const { expectations, faults, tasks = [], containers = [], durationMs } = result;
  // Final reads, steps at the end, and the restarts of tasks come after the test.
  const ends = [
    ...[...expectations.flatMap((it) => it.violations).flatMap((it) => it.witness ?? []), ...faults].map(
      (it) => it.endMs ?? 0,
    ),
    ...histories.map(({ operations }) => operations.reduce((most, { start, end = start }) => Math.max(most, end), 0)),
    ...tasks.map(({ changes }) => changes.at(-1)?.atMs ?? 0),
    ...containers.map(({ samples }) => samples.at(-1)?.atMs ?? 0),
  ];
  const widthMs = ends.reduce((most, ms) => Math.max(most, ms), durationMs);
  const activities = durationMs === 0 ? [] : histories.map((it) => activityOf(it, lost?.get(it.name) ?? [], widthMs));
  return { widthMs, activities, serviceLogs };
}
