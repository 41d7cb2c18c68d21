import { parseDuration, SECOND } from "@steppe/model/time";
import { UsageError } from "./command-line.ts";

/** Parses a flag's duration, such as `1h30m`, into seconds. A trailing number without a unit is in seconds. */
export function secondsOf(flag: string, text: string): number {
  const duration = parseDuration(text.replace(/\d$/, "$&s"));
  if (duration !== undefined && duration >= 0) return duration / SECOND;
  throw new UsageError(`-${flag} must be a duration such as 1h30m, got ${JSON.stringify(text)}`);
}
