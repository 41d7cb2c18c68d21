import { formatDuration, parseDuration } from "@steppe/model";
import { type Functions, STRING } from "@steppe/template";
import { textOf, wholeOf } from "../arguments.ts";
import { formatGoTime, parseGoTime } from "../dates.ts";

const NANOSECONDS = Symbol("nanoseconds");
const ROUNDED_UNITS = Object.entries({ y: 365 * 86_400, mo: 30 * 86_400, d: 86_400, h: 3600, m: 60, s: 1 });

export function timeFunctions(wallNs: () => number): Functions {
  const dateModify = (change: unknown, time: unknown) => timeOf(momentOf(time) + durationOf(change));
  return {
    ago: (time) => formatDuration(Math.round((wallNs() - momentOf(time)) / 1e9) * 1e9),
    date: (layout, time) => formatGoTime(textOf(layout), momentOf(time)),
    dateModify,
    must_date_modify: dateModify,
    duration: (seconds) => formatDuration(Number(wholeOf(seconds)) * 1e9),
    durationRound: (given) => {
      const seconds = Math.abs(typeof given === "object" ? wallNs() - momentOf(given) : durationOf(given)) / 1e9;
      const [unit, length] = ROUNDED_UNITS.find(([, it]) => seconds > it) ?? ["s", Number.POSITIVE_INFINITY];
      return `${Math.floor(seconds / length)}${unit}`;
    },
    now: () => timeOf(wallNs()),
    toDate: (layout, text) => timeOf(parseGoTime(textOf(layout), textOf(text))),
    unixEpoch: (time) => String(Math.floor(momentOf(time) / 1e9)),
  };
}

function timeOf(wallNs: number): object {
  const time = {
    Format: (layout: unknown) => formatGoTime(textOf(layout), wallNs),
    Unix: () => BigInt(Math.floor(wallNs / 1e9)),
    UTC: () => time,
    Year: () => BigInt(new Date(wallNs / 1e6).getUTCFullYear()),
    [NANOSECONDS]: wallNs,
    [STRING]: () => formatGoTime("2006-01-02 15:04:05.999999999 -0700 MST", wallNs),
  };
  return time;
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
