// Converts between the duration syntax of job files and milliseconds.
import { formatDuration as formatNanos, MILLISECOND, parseDuration as parseNanos } from "@steppe/model/time";

/** Parses `80ms`, `1m30s` or `-2h` to milliseconds. Returns undefined for invalid text. */
export function parseDuration(text: string): number | undefined {
  const nanos = parseNanos(text);
  return nanos === undefined ? undefined : nanos / MILLISECOND;
}

export function formatDuration(ms: number): string {
  return formatNanos(Math.round(ms * MILLISECOND));
}
