import type { JobStatusesJob } from "@steppe/api-client";
import { statusIn } from "../api/read.ts";
import { instancesOf } from "../job-health.ts";
import { toneOf } from "./badge.tsx";

/** The order in which an operator wants to see them. */
const ORDER = ["running", "starting", "pending", "queued", "unknown", "failed", "lost", "complete"];
const GONE = ["complete", "lost"];

interface JobBarProps {
  readonly region: string;
  readonly status: JobStatusesJob;
  /** Default: all groups. */
  readonly group?: string;
  readonly wanted: number;
}

/** The allocations of a job in one region. */
export function JobBar({ region, status, group, wanted }: JobBarProps) {
  const { Type, Version, Allocs } = status;
  const isBatch = Type.endsWith("batch");
  const isOwn = (it: NonNullable<typeof Allocs>[number]) =>
    (group === undefined || it.Group === group) &&
    !(isBatch && it.ClientStatus === "complete" && it.JobVersion !== Version);
  const own = (Allocs ?? []).filter(isOwn);
  const counts = countBy(own, ({ ClientStatus }) => statusIn(region, ClientStatus));
  // The count of a system job is that of each node.
  const onNodes = Type.startsWith("sys") ? own.filter((it) => isBatch || !GONE.includes(it.ClientStatus)) : [];
  return <AllocationBar counts={counts} wanted={wanted && Math.max(wanted, instancesOf(onNodes))} isBatch={isBatch} />;
}

interface AllocationBarProps {
  readonly counts: ReadonlyMap<string, number>;
  /** What the bar's length stands for. */
  readonly wanted: number;
  /** A complete allocation of a batch job has done its part. That of a service was only stopped. */
  readonly isBatch?: boolean;
}

/** How many of each state, as a bar with its numbers in words. */
export function AllocationBar({ counts, wanted, isBatch = false }: AllocationBarProps) {
  const shown = ORDER.flatMap((status) => {
    const count = counts.get(status) ?? 0;
    return count > 0 ? [{ status, count }] : [];
  });
  const words = shown.map(({ status, count }) => `${count} ${status}`).join(", ") || "none";
  const running = counts.get("running") ?? 0;
  const filled = running + (isBatch ? Math.min(counts.get("complete") ?? 0, Math.max(wanted - running, 0)) : 0);
  // Failures of the past fill no place that is filled again: what goes beyond the bar is not drawn.
  const total =
    wanted ||
    Math.max(
      shown.reduce((sum, { count }) => sum + count, 0),
      1,
    );
  return (
    <span class="bar" title={words}>
      <svg aria-hidden="true" viewBox="0 0 100 8" preserveAspectRatio="none">
        {shown.map(({ status, count }, n) => {
          const before = shown.slice(0, n).reduce((sum, it) => sum + it.count, 0);
          const x = (before * 100) / total;
          return <rect key={status} class={toneOf(status)} x={x} width={(count * 100) / total} height="8" />;
        })}
      </svg>
      <span>
        {filled === 0 && counts.has("unknown") ? "?" : filled}
        <span class="faint">/{wanted}</span>
      </span>
      <span class="hidden">{words}</span>
    </span>
  );
}

export function countBy<T>(items: Iterable<T>, nameOf: (item: T) => string): Map<string, number> {
  const counts = new Map<string, number>();
  for (const item of items) counts.set(nameOf(item), (counts.get(nameOf(item)) ?? 0) + 1);
  return counts;
}
