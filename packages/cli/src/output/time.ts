import type { Int64 } from "@steppe/api-client";

const UNITS = [
  ["y", 365 * 86_400],
  ["mo", 30 * 86_400],
  ["d", 86_400],
  ["h", 3_600],
  ["m", 60],
  ["s", 1],
] as const;

/** Converts Unix nanoseconds or an RFC 3339 string to Unix milliseconds; undefined if the time is unset. */
function millisecondsOf(time: Int64 | string | null | undefined): number | undefined {
  if (time === undefined || time === null || time === 0 || time === "") return undefined;
  if (typeof time !== "string") return Number(time) / 1e6;
  return time.startsWith("0001-") ? undefined : Date.parse(time);
}

/** A relative time such as `3m20s ago`, or the full timestamp with `verbose`. */
export function formatWhen(time: Int64 | string | null | undefined, verbose = false): string {
  const at = millisecondsOf(time);
  if (at === undefined) return "N/A";
  return verbose ? formatTime(time) : `${formatSpan((Date.now() - at) / 1000)} ago`;
}

export function formatTime(time: Int64 | string | null | undefined): string {
  const at = millisecondsOf(time);
  return at === undefined ? "N/A" : `${new Date(at).toISOString().slice(0, -".000Z".length)}Z`;
}

/** Formats a duration with its two largest units, such as `3m20s`. */
export function formatSpan(seconds: number): string {
  let left = Math.max(0, Math.floor(seconds));
  const parts: string[] = [];
  for (const [name, size] of UNITS) {
    if (left >= size && parts.length < 2) parts.push(`${Math.floor(left / size)}${name}`);
    left %= size;
  }
  return parts.join("") || "0s";
}
