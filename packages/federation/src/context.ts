import type { OnApplied, Propose } from "@steppe/control";
import type { Clock, Logger, RegionServices } from "@steppe/model";
import type { OwedCopies } from "@steppe/proto";
import type { JobKey, StateView } from "@steppe/state";

/** The services of another region, called with this server's own token. Calls to an unreachable region reject. */
export type RouteTo = (region: string) => Pick<RegionServices, "jobs" | "federation">;

/** `unknown`: never seen, as when its name is misspelt. */
export type RegionMembership = "known" | "removed" | "unknown";

/** What the leader's duties towards other regions work with. They write to this region's log only. */
export interface LeaderContext {
  readonly region: string;
  readonly state: StateView;
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly route: RouteTo;
  readonly clock: Clock;
  readonly logger: Logger;
  /** All known regions, this one included. */
  knownRegions(): readonly string[];
  /** Those with a live server. */
  liveRegions(): readonly string[];
  membershipOf(region: string): RegionMembership;
  /** What a region that has no version of the job can run. */
  lastGoodRegistration(key: JobKey, region: string): OwedCopies | undefined;
  /** Whether all servers of this region support queued writes. */
  supportsQueuedWrites(): boolean;
}
