// Which faults account for an outage. A fault that merely happens to be active must not excuse a slow recovery.
import type { Attempt, Span } from "./availability.ts";

/** When a fault was in effect, in milliseconds. */
export interface FaultPeriod {
  readonly startMs: number;
  /** When its injection had finished. Default: `startMs`. */
  readonly appliedMs?: number | undefined;
  /** When its undo began. Default: `endMs`. */
  readonly undoMs?: number | undefined;
  /** Undefined if it was never undone. */
  readonly endMs?: number | undefined;
}

/**
 * Judges by the attempts: one that succeeds under a fault speaks against that fault as the cause. Of the faults that were
 * active when the outage began, its causes are the first of these that exist:
 *
 * 1. those under which no attempt succeeded at all;
 * 2. those under which none had succeeded before the outage, as when a system fails over;
 * 3. those that were undone before the outage ended, as when a fault takes a while to show;
 * 4. the fault that was injected last, even if it was already undone.
 *
 * A fault that was injected during the outage and undone before its end may have prolonged it, so it counts too.
 */
export function findCauses<Fault extends FaultPeriod>(
  outage: Span,
  faults: readonly Fault[],
  history: readonly Attempt[],
): Fault[] {
  // A fault can also hit an attempt that is already under way.
  const noticedMs = history.find(({ start }) => start === outage.startMs)?.end ?? outage.startMs;
  const earlier = faults.filter(({ startMs }) => startMs <= noticedMs);
  const active = earlier.filter(({ endMs = Infinity }) => endMs >= outage.startMs);
  const isNew = ({ startMs, appliedMs = startMs }: Fault): boolean =>
    !history.some(({ start, outcome }) => outcome === "ok" && start > appliedMs && start < outage.startMs);
  const endedFirst = ({ endMs = Infinity, undoMs = endMs }: Fault): boolean => undoMs < outage.endMs;
  const candidates = [
    active.filter((it) => isNew(it) && endedFirst(it)),
    active.filter(isNew),
    active.filter(endedFirst),
    earlier.toSorted((a, b) => a.startMs - b.startMs).slice(-1),
  ];
  const later = faults.filter((it) => !earlier.includes(it) && endedFirst(it));
  return [...(candidates.find(({ length }) => length > 0) ?? []), ...later];
}
