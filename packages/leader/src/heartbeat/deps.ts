import type { Clock, Logger } from "@steppe/model";
import type { Bus, FailoverGrace, OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

export interface HeartbeatDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly bus: Pick<Bus, "subscribe">;
  readonly nodes: FailoverGrace;
  readonly view: Pick<StateView, "nodes">;
  /** Used only for UpdateNodeStatus commands. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
}
