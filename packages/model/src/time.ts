// Points in time and durations are plain numbers of nanoseconds. A point in time is unix time;
// zero stands for "never", which the API writes as the first second of year 1.

export const MILLISECOND = 1e6;
export const SECOND = 1e9;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

/**
 * The time since `stamp`, for a wait that counts from it. A stamp far in the future was made under a wrong clock. Its age
 * is unknown, and it ends every wait, which would otherwise last for as long as that clock was wrong by.
 */
export function ageOf(stamp: number, now: number): number {
  return stamp - now > 5 * MINUTE ? Number.POSITIVE_INFINITY : now - stamp;
}

const ZERO_TIME = "0001-01-01T00:00:00Z";

/**
 * RFC 3339 text with up to nine fractional digits, in UTC: the shortest of whole milli-, micro-
 * and nanoseconds that gives the same number when it is read back.
 */
export function formatTime(nanoseconds: number): string {
  if (nanoseconds === 0) return ZERO_TIME;
  // Whole seconds are exact in a double for centuries to come, milliseconds would not be.
  const rounded = Math.floor(nanoseconds / SECOND);
  const seconds = nanoseconds < rounded * SECOND ? rounded - 1 : rounded;
  const fraction = Math.round(nanoseconds - seconds * SECOND);
  if (seconds !== lastSeconds) {
    lastText = new Date(seconds * 1000).toISOString().slice(0, -".000Z".length);
    lastSeconds = seconds;
  }
  return `${lastText}${decimals(shortest(seconds, fraction, nanoseconds))}Z`;
}

/** The second that was written last: times of one list lie close together. */
let lastSeconds = Number.NaN;
let lastText = "";

function shortest(seconds: number, fraction: number, nanoseconds: number): number {
  for (const unit of [1e6, 1e3]) {
    const shorter = Math.round(fraction / unit) * unit;
    if (shorter < SECOND && seconds * SECOND + shorter === nanoseconds) return shorter;
  }
  return fraction;
}

function decimals(fraction: number): string {
  return fraction === 0 ? "" : `.${String(fraction).padStart(9, "0").replace(/0+$/, "")}`;
}

/** Unix nanoseconds of an RFC 3339 text, or undefined when it is none. */
export function parseTime(text: string): number | undefined {
  if (text === ZERO_TIME) return 0;
  const match = /^(\d{4}-\d\d-\d\dT\d\d:\d\d):([0-5]\d|60)(?:\.(\d{1,9}))?(?:Z|([+-])(\d\d):(\d\d))$/.exec(text);
  if (match === null) return undefined;
  const [, minute, second, fraction = "", sign, zoneHours = 0, zoneMinutes = 0] = match;
  // Without the second, which may be a leap second. `Date` turns February 30 into a day of March.
  const minuteMs = Date.parse(`${minute}Z`);
  if (Number.isNaN(minuteMs) || !new Date(minuteMs).toISOString().startsWith(`${minute}:`)) return undefined;
  const offset = (sign === "-" ? -60 : 60) * (Number(zoneHours) * 60 + Number(zoneMinutes));
  return (minuteMs / 1000 + Number(second) - offset) * SECOND + Number(fraction.padEnd(9, "0"));
}

const UNITS: ReadonlyMap<string, number> = new Map([
  ["ns", 1],
  ["us", 1e3],
  ["µs", 1e3],
  ["μs", 1e3],
  ["ms", MILLISECOND],
  ["s", SECOND],
  ["m", MINUTE],
  ["h", HOUR],
]);

/** A Go duration (`1h30m`, `1.5s`, `-2ms`, `0`) in nanoseconds, or undefined when it is none. */
export function parseDuration(text: string): number | undefined {
  const sign = text.startsWith("-") ? -1 : 1;
  const rest = text.replace(/^[+-]/, "");
  if (rest === "0") return 0;
  if (!/^((\d+(\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h))+$/.test(rest)) return undefined;
  let total = 0;
  for (const [, amount, , unit] of rest.matchAll(/(\d+(\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/g)) {
    total += Number(amount) * (UNITS.get(unit as string) as number);
  }
  return sign * Math.trunc(total);
}

/** A duration as Go prints it: `1h0m0s`, `1.5s`, `20ms`, `0s`. */
export function formatDuration(nanoseconds: number): string {
  if (nanoseconds === 0) return "0s";
  if (nanoseconds < 0) return `-${formatDuration(-nanoseconds)}`;
  if (nanoseconds < SECOND) {
    const [unit, size] = nanoseconds < 1e3 ? ["ns", 1] : nanoseconds < MILLISECOND ? ["µs", 1e3] : ["ms", MILLISECOND];
    return `${nanoseconds / (size as number)}${unit}`;
  }
  const hours = Math.floor(nanoseconds / HOUR);
  const minutes = Math.floor((nanoseconds % HOUR) / MINUTE);
  const seconds = `${(nanoseconds % MINUTE) / SECOND}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}
