import { cronSpecs, messageOf } from "@steppe/model";
import type { Job } from "@steppe/proto";
import { Cron } from "croner";

type Periodic = NonNullable<Job["Periodic"]>;

/** Finds ticks: the whole seconds that match a job's cron expressions in its time zone, as Unix nanoseconds. */
export interface CronTicks {
  /** The first tick after a time; undefined when there is none. */
  next(periodic: Periodic, afterNs: number): number | undefined;
  /** The last tick at or before a time. */
  latest(periodic: Periodic, untilNs: number): number | undefined;
}

export const cronTicks: CronTicks = { next: nextLaunch, latest: latestLaunch };

/** The first time after `afterNs` that matches any of the job's cron expressions; undefined if there is none. */
export function nextLaunch(periodic: Periodic, afterNs: number): number | undefined {
  const after = new Date(Math.floor(afterNs / 1e6));
  const ticks = crons(periodic).map((cron) => real(cron, after, (from) => cron.nextRun(from)));
  return earliest(ticks.filter((tick) => tick !== undefined));
}

/** The last time at or before `untilNs` that matches any of the job's cron expressions. */
export function latestLaunch(periodic: Periodic, untilNs: number): number | undefined {
  // The library searches strictly before the given time, so add 1 ms to include a tick at exactly `untilNs`.
  const before = new Date(Math.floor(untilNs / 1e6) + 1);
  const ticks = crons(periodic).map((cron) => real(cron, before, (from) => cron.previousRuns(1, from)[0]));
  const found = ticks.filter((tick) => tick !== undefined);
  return found.length === 0 ? undefined : Math.max(...found) * 1e6;
}

/**
 * Steps to the first tick that really matches the expression, in Unix milliseconds. A time that is skipped when
 * daylight saving begins has no tick that day, as in Nomad. The library would move that tick to the end of the gap.
 */
function real(cron: Cron, from: Date, step: (from: Date) => Date | null | undefined): number | undefined {
  let tick = step(from);
  while (tick && !cron.match(tick)) tick = step(tick);
  return tick?.getTime();
}

/** The reason why a cron expression or time zone is invalid, or undefined if both are valid. */
export function cronError(spec: string, timeZone: string): string | undefined {
  const parsed = parse(spec, timeZone);
  if (!(parsed instanceof Cron)) return parsed.message;
  try {
    // The library detects an unknown time zone only when it computes a time.
    parsed.nextRun();
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Parses the job's cron expressions. Skips invalid expressions, which job validation normally rejects. */
function crons(periodic: Periodic): Cron[] {
  const timeZone = isTimeZone(periodic.TimeZone) ? periodic.TimeZone : "UTC";
  return cronSpecs({ Periodic: periodic })
    .map((spec) => parse(spec, timeZone))
    .filter((parsed) => parsed instanceof Cron);
}

/**
 * Five fields are minute to weekday, and seven are second to year. In Nomad, six fields are minute to year, but the
 * library would read them as second to weekday, so a seconds field is prepended.
 */
function parse(spec: string, timezone: string): Cron | Error {
  const fields = spec.trim().replace(FULL_NAME, "$1").split(/\s+/);
  const pattern = fields.length === 6 ? `0 ${fields.join(" ")}` : fields.join(" ");
  try {
    return new Cron(pattern, { timezone, paused: true, sloppyRanges: true });
  } catch (error) {
    return new Error(messageOf(error));
  }
}

/** Matches a full month or weekday name, and captures the three-letter abbreviation that the library accepts. */
const FULL_NAME =
  /\b(jan(?=uary)|feb(?=ruary)|mar(?=ch)|apr(?=il)|jun(?=e)|jul(?=y)|aug(?=ust)|sep(?=tember)|oct(?=ober)|nov(?=ember)|dec(?=ember)|sun(?=day)|mon(?=day)|tue(?=sday)|wed(?=nesday)|thu(?=rsday)|fri(?=day)|sat(?=urday))[a-z]+\b/gi;

function isTimeZone(timeZone: string | undefined): timeZone is string {
  if (!timeZone) return false;
  try {
    new Intl.DateTimeFormat("en", { timeZone });
    return true;
  } catch {
    // `Intl` reports an unknown time zone only by throwing. Job validation normally rejects such names.
    return false;
  }
}

function earliest(ticksMs: readonly number[]): number | undefined {
  return ticksMs.length === 0 ? undefined : Math.min(...ticksMs) * 1e6;
}
