import type { Span } from "@steppe/proto";

/**
 * Orders spans so that each is followed by its descendants, the earliest first, and sets `Depth`. A span whose parent is
 * missing, as when that parent's process has died, is a root.
 */
export function waterfall(spans: readonly Span[]): Span[] {
  const sorted = spans.toSorted((a, b) => stageOf(a) - stageOf(b) || a.StartTime - b.StartTime);
  const left = new Map(sorted.map((it) => [it.ID, it]));
  const children = Map.groupBy(left.values(), ({ ParentID }) => ParentID);
  const roots = [...left.values()]
    .filter(({ ParentID }) => !left.has(ParentID))
    .sort((a, b) => a.StartTime - b.StartTime);
  const ordered: Span[] = [];
  // Not recursive: a caller can make a chain of any length, by passing each write the span of the one before.
  const stack = roots.reverse().map((it) => ({ ...it, Depth: 0 }));
  for (let span = stack.pop(); span !== undefined; span = stack.pop()) {
    ordered.push(span);
    for (const child of children.get(span.ID)?.toReversed() ?? []) stack.push({ ...child, Depth: span.Depth + 1 });
  }
  return ordered;
}

/** A plan precedes what it places, although the worker's clock may say otherwise. */
function stageOf({ Name }: Span): number {
  return Name === "wait" ? 0 : Name === "schedule" || Name === "plan" ? 1 : 2;
}
