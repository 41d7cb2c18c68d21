// Durations as job files write them, in the milliseconds that this package counts in.
import { formatDuration as formatNanos, MILLISECOND, parseDuration as parseNanos } from "@steppe/model/time";

/** Milliseconds of `80ms`, `1m30s` or `-2h`; undefined when the text is no duration. */
export function parseDuration(text: string): number | undefined {
  const nanos = parseNanos(text);
  return nanos === undefined ? undefined : nanos / MILLISECOND;
}

export function formatDuration(ms: number): string {
  return formatNanos(Math.round(ms * MILLISECOND));
}
