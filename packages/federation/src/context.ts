import type { Clock, Logger, RegionServices } from "@steppe/model";
import type { OwedCopies } from "@steppe/proto";
import type { OnApplied, Propose } from "@steppe/server";
import type { JobKey, StateView } from "@steppe/state";
import type { Timers } from "./timers.ts";

/** The services of another region, called with this server's own token. Calls to an unreachable region reject. */
export type RouteTo = (region: string) => Pick<RegionServices, "jobs" | "federation">;

/** `unknown` means that the region was never seen, for example because its name is misspelt. */
export type RegionMembership = "known" | "removed" | "unknown";

/** Dependencies of the leader's cross-region duties. These duties write only to this region's log. */
export interface LeaderContext {
  readonly region: string;
  readonly state: StateView;
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly route: RouteTo;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly logger: Logger;
  /** All known regions, this one included. */
  knownRegions(): readonly string[];
  /** The regions that have a live server. */
  liveRegions(): readonly string[];
  /** What the link to another region adds to a timeout. */
  slackMs?(region: string): number;
  membershipOf(region: string): RegionMembership;
  /**
   * The registration to send to a region that has no version of the job to run: the one that the local region has
   * reverted to, or else, for a singleton or a job with failover, the last one that was deployed with healthy
   * instances.
   */
  lastGoodRegistration(key: JobKey, region: string): OwedCopies | undefined;
}
