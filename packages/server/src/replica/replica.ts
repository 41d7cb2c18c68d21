import type { Applier, Freshness, Proposer, ReplicatedLog } from "@steppe/log";
import type { Changes, State, StateView } from "@steppe/state";
import type { AppliedEntry, Propose } from "../region-log.ts";
import type { Watches } from "../watch/watches.ts";
import type { RegionClock } from "./region-clock.ts";

/** A replica of a region's state, with the components that keep it current. Servers and workers use the same type. */
export interface Replica {
  readonly log: ReplicatedLog;
  readonly state: State;
  readonly view: StateView;
  readonly clock: RegionClock;
  readonly applier: Applier<Changes>;
  readonly proposer: Proposer;
  readonly freshness: Freshness;
  readonly watches: Watches;
  close(): Promise<void>;
}

/** Adapts the replica's proposer to the `Propose` function that duties and workers use. */
export function proposeTo({ proposer }: Replica): Propose {
  return (kind, options) => proposer.propose(kind, options);
}

export function onAppliedOf({ applier }: Replica): (listener: (applied: AppliedEntry) => void) => () => void {
  return (listener) => applier.onApplied(listener);
}
