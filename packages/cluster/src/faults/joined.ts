// The user's containers that have joined a cluster, as faults see them.
import type { Running } from "../running.ts";

export interface JoinedContainer {
  readonly name: string;
  /** The ID of the process whose machine it shares, or one of its own, such as `eu/container:db`. */
  readonly machine: string;
  /** Network faults do not reach it otherwise. */
  readonly isOnNetwork: boolean;
}

export type Outage = "crashed" | "frozen";

export interface Joined {
  /** Those that run, or that a fault holds down, as of the last call. */
  readonly known: readonly JoinedContainer[];
  refresh(): Promise<void>;
  /** Takes the containers with these names down, and brings all others back. Calls `wanted` when earlier calls have ended. */
  hold(wanted: () => ReadonlyMap<string, Outage>): Promise<void>;
  /** Finds the running containers with these names, for the caller to stop. Later calls wait for `until`. */
  reserve(names: readonly string[], outage: Outage, until: Promise<void>): Promise<Running>;
  /** Those of these names that the engine shows as running. */
  survivors(names: readonly string[]): Promise<string[]>;
}
