import { parseDuration, SECOND } from "@steppe/model/time";
import { UsageError } from "./command-line.ts";

/** Seconds of a flag's duration, such as `1h30m`. A last number without a unit counts as seconds. */
export function secondsOf(flag: string, text: string): number {
  const duration = parseDuration(text.replace(/\d$/, "$&s"));
  if (duration !== undefined && duration >= 0) return duration / SECOND;
  throw new UsageError(`-${flag} must be a duration such as 1h30m, got ${JSON.stringify(text)}`);
}
