import { type Clock, formatTime, type Random, SECOND } from "@steppe/model";
import type { HclFunction } from "../hcl/functions.ts";
import { cryptoFunctions } from "./crypto-functions.ts";

/** Functions that need a clock or random bytes. For one file. */
export function machineFunctions(
  clock: Pick<Clock, "wallNs">,
  random: Pick<Random, "id" | "bytes">,
): Map<string, HclFunction> {
  return new Map([
    ["timestamp", () => formatTime(Math.floor(clock.wallNs() / SECOND) * SECOND)],
    ...cryptoFunctions(random),
  ]);
}
