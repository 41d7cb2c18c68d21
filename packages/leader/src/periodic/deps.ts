import type { Clock, Logger } from "@steppe/model";
import type { CronTicks, OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface PeriodicDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: Pick<StateView, "jobs" | "logVersion">;
  /** Used only for LaunchPeriodic commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly ticks: CronTicks;
}
