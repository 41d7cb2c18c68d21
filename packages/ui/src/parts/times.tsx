import { signal } from "@preact/signals";
import type { Int64 } from "@steppe/api-client";

/** Moves once a second while anything shows how long ago something was. */
const nowMs = signal(Date.now());
setInterval(() => {
  if (!document.hidden) nowMs.value = Date.now();
}, 1000);

const UNITS = [
  ["d", 86_400],
  ["h", 3600],
  ["m", 60],
  ["s", 1],
] as const;

/** `3m 20s`: the largest unit, and the next one while it matters. */
export function durationText(ms: number): string {
  const seconds = Math.max(Math.round(ms / 1000), 0);
  const first = UNITS.findIndex(([, size]) => seconds >= size);
  if (first < 0) return "0s";
  const [[unit, size], next] = [UNITS[first] ?? UNITS[3], UNITS[first + 1]];
  const count = Math.floor(seconds / size);
  const rest = next === undefined || count >= 10 ? 0 : Math.floor((seconds % size) / next[1]);
  return `${count}${unit}${rest > 0 ? ` ${rest}${next?.[0]}` : ""}`;
}

/** The time of day, and the date unless it is today. `ns`: unix nanoseconds. */
export function At({ ns }: { readonly ns: Int64 }) {
  const date = new Date(Number(ns) / 1e6);
  const isToday = date.toDateString() === new Date(nowMs.value).toDateString();
  return (
    <time dateTime={date.toISOString()} title={`${durationText(nowMs.value - date.getTime())} ago`}>
      {isToday ? date.toLocaleTimeString() : date.toLocaleString()}
    </time>
  );
}

/** How long ago, with the time itself on the pointer. `ns`: unix nanoseconds, as the API has them. */
export function Ago({ ns, ms = Number(ns ?? 0) / 1e6 }: { readonly ns?: Int64; readonly ms?: number }) {
  if (ms <= 0) return <span class="faint">never</span>;
  const date = new Date(ms);
  return (
    <time dateTime={date.toISOString()} title={date.toLocaleString()}>
      {nowMs.value - ms < 1000 ? "just now" : `${durationText(nowMs.value - ms)} ago`}
    </time>
  );
}
