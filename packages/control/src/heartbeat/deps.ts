import type { Clock, Logger } from "@steppe/model";
import type { StateView } from "@steppe/state";
import type { Bus } from "../bus.ts";
import type { OnApplied, Propose } from "../region-log.ts";
import type { FailoverGrace } from "./liveness.ts";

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
