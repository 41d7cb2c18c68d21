import { toneOf } from "./badge.tsx";

/** The order in which an operator wants to see them. */
const ORDER = ["running", "starting", "pending", "queued", "unknown", "failed", "lost", "complete"];

/** How many of each state, as a bar with its numbers in words. `wanted`: what the bar's length stands for. */
export function AllocationBar({
  counts,
  wanted,
}: {
  readonly counts: ReadonlyMap<string, number>;
  readonly wanted: number;
}) {
  const shown = ORDER.flatMap((status) => {
    const count = counts.get(status) ?? 0;
    return count > 0 ? [{ status, count }] : [];
  });
  const words = shown.map(({ status, count }) => `${count} ${status}`).join(", ") || "none";
  const running = counts.get("running") ?? 0;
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
        {running === 0 && counts.has("unknown") ? "?" : running}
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
