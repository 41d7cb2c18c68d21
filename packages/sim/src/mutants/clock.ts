import type { Clock } from "@steppe/model";
import type { Life } from "../kernel/life.ts";

/** Some servers take 100 milliseconds for 40, so that their lease seems to last longer than it does. */
export function slowLease(real: Clock, life: Life): Clock {
  if (!/server[02]$/.test(life.name)) return real;
  return { ...real, monotonicMs: () => real.monotonicMs() * 0.4 };
}
