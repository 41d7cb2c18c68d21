import type { Call, Clock, Logger, RegionServices } from "@steppe/model";
import type { OwedWrite } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { OnApplied, Propose } from "../region-log.ts";

/** The services of another region. Of one that is unknown or cannot be reached every call rejects. */
export type RouteTo = (region: string) => Pick<RegionServices, "jobs">;

/** `unknown`: never heard of, as when its name is misspelt. */
export type RegionStanding = "known" | "removed" | "unknown";

/** Writes that this region keeps for others. */
export interface WriteSender {
  /** Whether all servers of this region know queued writes. Absent: they do. */
  isEnabled?(): boolean;
  /** Regions with a live server, as far as is known here. */
  regions(): readonly string[];
  /**
   * Has the write's region do it, unless it was done. Rejects with what that one says, or as a call to it does. It may be
   * sent any number of times, by anybody.
   */
  send(owed: OwedWrite, call: Call): Promise<void>;
}

export interface RolloutNeeds {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: Pick<
    StateView,
    "deployments" | "evaluations" | "jobs" | "owed" | "queuedWrites" | "regions" | "registrations" | "logVersion"
  >;
  /** Writes SettleCopies, QueueWrite, MoveQueuedWrite, MoveDeployment and FailDeployment, and nothing else. */
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly route: RouteTo;
  /** Absent: none are sent. */
  readonly writes?: WriteSender;
  /** Absent: every region is known. */
  readonly standingOf?: (region: string) => RegionStanding;
  /** Own region. */
  readonly region: string;
}

export interface RolloutTiming {
  /** Between two looks at the other regions while a rollout is under way. */
  readonly lookMs: number;
  /** A region that is out of reach for so long is no longer waited for. */
  readonly awayMs: number;
  /** The server that took a registration hands out the copies itself for so long. */
  readonly handOverMs: number;
  /** Between two attempts to reach a region that is owed something; doubles up to `retryMaxMs`. */
  readonly retryMs: number;
  readonly retryMaxMs: number;
}

export const ROLLOUT_TIMING: RolloutTiming = {
  lookMs: 500,
  awayMs: 15_000,
  handOverMs: 5_000,
  retryMs: 1_000,
  retryMaxMs: 15_000,
};
