/** The log's growth since the last snapshot. `bytesOfPeriod` counts only the bytes since the last periodic check. */
export interface SinceSnapshot {
  readonly entries: number;
  readonly bytes: number;
  readonly bytesOfPeriod: number;
  readonly ageMs: number;
}

export interface SnapshotLimits {
  readonly snapshotEntries: number;
  readonly snapshotBytes: number;
  readonly snapshotAgeMs: number;
}

/**
 * The limits on log growth after a snapshot of size `snapshotBytes`. If the snapshot exceeds the byte limit, both the
 * byte and entry limits scale up with its size. Each snapshot rewrites the whole state, so this keeps the cost of
 * snapshots proportional to the volume of writes.
 */
export function behind(snapshotBytes: number, limits: SnapshotLimits): SnapshotLimits {
  const factor = Math.max(1, snapshotBytes / limits.snapshotBytes);
  return {
    snapshotEntries: limits.snapshotEntries * factor,
    snapshotBytes: limits.snapshotBytes * factor,
    snapshotAgeMs: limits.snapshotAgeMs,
  };
}

/**
 * Writing more than this fraction of the byte limit (`snapshotBytes`) between two periodic checks counts as a burst.
 */
const BURST_SHARE = 1 / 64;
/** During a burst, the byte limit is multiplied by this factor. */
const BURST_FACTOR = 2;

/**
 * Log growth of this many times the entry or byte limit means that snapshots are not keeping up, so the next one is
 * urgent.
 */
const BEHIND_FACTOR = 3;

/**
 * Whether the next snapshot must be built at normal CPU priority, like a snapshot that an operator requests. On a
 * machine with no idle time a low-priority process starves, and the log and journal would then grow without bound.
 */
export function isUrgent(
  { entries, bytes }: Pick<SinceSnapshot, "entries" | "bytes">,
  limits: SnapshotLimits,
): boolean {
  return entries >= limits.snapshotEntries * BEHIND_FACTOR || bytes >= limits.snapshotBytes * BEHIND_FACTOR;
}

/**
 * Building a snapshot replays every entry since the previous snapshot. So during a burst of writes, when the machine is
 * busiest, the snapshot is postponed until the burst ends or twice the byte limit is reached.
 */
export function isSnapshotDue(since: SinceSnapshot, limits: SnapshotLimits): boolean {
  const { entries, bytes, bytesOfPeriod, ageMs } = since;
  if (entries === 0) return false;
  if (entries >= limits.snapshotEntries || ageMs >= limits.snapshotAgeMs) return true;
  const isBurst = bytesOfPeriod > limits.snapshotBytes * BURST_SHARE;
  return bytes >= limits.snapshotBytes * (isBurst ? BURST_FACTOR : 1);
}
