import { formatDuration, parseDuration } from "@steppe/model";
import { textOf, wholeOf } from "../functions/arguments.ts";
import { formatGoTime, parseGoTime } from "../functions/dates.ts";
import { AS_JSON } from "../functions/json.ts";
import { type Functions, STRING } from "../index.ts";

const NANOSECONDS = Symbol("nanoseconds");
const ROUNDED_UNITS = Object.entries({ y: 365 * 86_400, mo: 30 * 86_400, d: 86_400, h: 3600, m: 60, s: 1 });

export function timeFunctions(wallNs: () => number): Functions {
  const dateModify = (change: unknown, time: unknown) => timeValue(momentOf(time) + durationOf(change));
  return {
    ago: (time) => formatDuration(Math.round((wallNs() - momentOf(time)) / 1e9) * 1e9),
    date: (layout, time) => formatGoTime(textOf(layout), momentOf(time)),
    dateModify,
    date_modify: dateModify,
    must_date_modify: dateModify,
    duration: (seconds) => formatDuration(Number(wholeOf(seconds)) * 1e9),
    durationRound: (given) => {
      const seconds = Math.abs(typeof given === "object" ? wallNs() - momentOf(given) : durationOf(given)) / 1e9;
      const [unit, length] = ROUNDED_UNITS.find(([, it]) => seconds > it) ?? ["s", Number.POSITIVE_INFINITY];
      return `${Math.floor(seconds / length)}${unit}`;
    },
    now: () => timeValue(wallNs()),
    toDate: (layout, text) => timeValue(parseGoTime(textOf(layout), textOf(text))),
    unixEpoch: (time) => String(Math.floor(momentOf(time) / 1e9)),
  };
}

/** The functions that depend on the time zone, for the command line. A task's templates format in UTC. */
export function zonedDateFunctions(localZone: string): Functions {
  const inZone = (layout: unknown, time: unknown, zone: unknown) =>
    formatGoTime(textOf(layout), momentOf(time), zone === "Local" ? localZone : textOf(zone));
  return {
    sprig_date: (layout, time) => inZone(layout, time, localZone),
    sprig_dateInZone: inZone,
    sprig_date_in_zone: inZone,
    sprig_htmlDate: (time) => inZone("2006-01-02", time, localZone),
    sprig_htmlDateInZone: (time, zone) => inZone("2006-01-02", time, zone),
  };
}

/** Go's `time.Time`. `json` is the text that it was read from. */
export function timeValue(wallNs: number, json = formatGoTime("2006-01-02T15:04:05.999999999Z07:00", wallNs)): object {
  // The API's "never", which is read as 0.
  const isZero = json.startsWith("0001-01-01T00:00:00");
  const format = (layout: string) => formatGoTime(layout, isZero ? Date.parse(json) * 1e6 : wallNs);
  const text = () => format("2006-01-02 15:04:05.999999999 -0700 MST");
  const time = {
    After: (other: unknown) => wallNs > momentOf(other),
    Before: (other: unknown) => wallNs < momentOf(other),
    Format: (layout: unknown) => format(textOf(layout)),
    IsZero: () => isZero,
    String: text,
    Sub: (other: unknown) => durationValue(Math.round((wallNs - momentOf(other)) / 1e3) * 1e3),
    Unix: () => BigInt(Math.floor(wallNs / 1e9)),
    UnixMilli: () => BigInt(Math.floor(Math.round(wallNs / 1e3) / 1e3)),
    UTC: () => time,
    Year: () => BigInt(format("2006")),
    [NANOSECONDS]: wallNs,
    [STRING]: text,
    [AS_JSON]: json,
  };
  return time;
}

/** Go's `time.Duration`. */
export function durationValue(nanoseconds: number): object {
  const text = () => formatDuration(nanoseconds);
  return {
    Hours: () => nanoseconds / 3600e9,
    Milliseconds: () => BigInt(Math.trunc(nanoseconds / 1e6)),
    Minutes: () => nanoseconds / 60e9,
    Nanoseconds: () => BigInt(nanoseconds),
    Seconds: () => nanoseconds / 1e9,
    String: text,
    [STRING]: text,
    [AS_JSON]: BigInt(nanoseconds),
  };
}

function momentOf(time: unknown): number {
  if (typeof time === "bigint") return Number(time) * 1e9;
  if (typeof time === "object" && time !== null && NANOSECONDS in time) return Number(time[NANOSECONDS]);
  throw new Error("expected a time");
}

function durationOf(text: unknown): number {
  const nanoseconds = typeof text === "bigint" ? Number(text) : parseDuration(textOf(text));
  if (nanoseconds === undefined) throw new Error(`invalid duration ${JSON.stringify(textOf(text))}`);
  return nanoseconds;
}
