import type { Clock } from "@steppe/model";
import type { Life } from "../kernel/life.ts";

/** Some servers' monotonic clocks run at 40% speed, so they keep leading after their lease has expired. */
export function slowLease(real: Clock, life: Life): Clock {
  if (!/server[02]$/.test(life.name)) return real;
  return { ...real, monotonicMs: () => real.monotonicMs() * 0.4 };
}
