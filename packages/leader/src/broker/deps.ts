import type { Clock, Logger, Random } from "@steppe/model";
import type { Bus, OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface BrokerDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly bus: Pick<Bus, "serve" | "subscribe">;
  readonly view: Pick<StateView, "index" | "indexes" | "jobs" | "evaluations" | "schedulerConfiguration">;
  /** Used only for UpsertEvaluations commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  /** How long a log entry usually takes. Default 0. */
  latencyMs?(): number;
}
