import type { Clock, Logger } from "@steppe/model";
import type { OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface DrainDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: Pick<StateView, "nodes" | "jobs" | "failovers" | "singletons" | "logVersion">;
  /** Used only for MigrateAllocations and CompleteDrains commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
}
