// What the plan needs to know of a job, beside the view. `planner.ts` reads it from this region's state.
import type { FailoverPolicy, SingletonPolicy } from "@steppe/model";
import type {
  Deployment,
  JobFailover,
  MultiregionStrategy,
  RolloutHold,
  RolloutProgress,
  SingletonReport,
} from "@steppe/proto";
import type { JobKey } from "@steppe/state";
import type { RegionMembership } from "../context.ts";
import type { Counts } from "../regional-jobs/counts.ts";
import type { ObservedJob } from "../view/observed-jobs.ts";

export interface WholeJob {
  readonly key: JobKey;
  /** In the order of their turns. */
  readonly regions: readonly NamedRegion[];
  /** When this region got its newest version, by its own clock. */
  readonly submitTime: number;
  /** The job in this region, observed like any other. */
  readonly here: ObservedJob;
  /** The number of the registration that this region passes on to the others; 0 if there is none. */
  readonly inForce: number;
  /** The numbers of the registrations that an operator has reverted here. */
  readonly reverted: readonly number[];
  /** Of the newest version here. */
  readonly isProved: boolean;
  /** By group, the version that this region would start now. A group that only an unaccepted update has is missing. */
  readonly versions: ReadonlyMap<string, GroupVersion>;
  /** The job has deployments, whose versions have to be proved. */
  readonly needsProof: boolean;
  /** This region's counts from before a move that another region has rolled back. Empty once they are restored. */
  readonly restored: Counts;
  readonly failover: FailoverPolicy | undefined;
  /** The last plan's counts. They delay a failback, and decide no share. */
  readonly decided: Pick<JobFailover, "Covers" | "Extra">;
  readonly rollout: Rollout | undefined;
  readonly singleton: Singleton | undefined;
}

export interface GroupVersion {
  readonly version: number;
  /** It is a last good version, in place of the newest. */
  readonly isEarlier: boolean;
}

export interface NamedRegion {
  readonly name: string;
  readonly membership: RegionMembership;
  /** Its counts, with what it has reported of a local stop, scaling or revert. By this region's names of the groups. */
  readonly own: Counts;
  /** A standby has no count to go by. */
  readonly weight: number | undefined;
}

/** This region's active deployment of the newest registration, or of a rollback that waits for its turn. */
export interface Rollout {
  readonly deployment: Deployment;
  readonly strategy: MultiregionStrategy | undefined;
  readonly progress: RolloutProgress;
  /** Those that an earlier round, or an earlier leader, has recorded. */
  readonly holds: readonly RolloutHold[];
  /** Whether the region's log version stores holds. */
  readonly storesHolds: boolean;
  /** The command that starts a held deployment. */
  readonly release: "unblock" | "resume";
  /** The status with which a drained region takes up its turn. Before log version 17, it waits for another. */
  readonly resumesAs: "running" | "pending";
  /** The region that received the registration, if that is known. */
  readonly origin: string | undefined;
  /** Allocations of another version of a service job run here. */
  readonly isOutdated: boolean;
  /** By region: the last that this leader has heard about the registration. */
  readonly lastSeen: ReadonlyMap<string, RolloutProgress>;
  /** Why the region rejects the registration. */
  rejectionBy(region: string): string | undefined;
}

export interface Singleton {
  readonly policy: SingletonPolicy;
  readonly report: SingletonReport;
  /** Some group has no node here, and has had none for longer than a node agent's restart may take. */
  readonly hasNoNode: boolean;
  /** For how long this region has held the lease with an allocation that it cannot place, or that no node asks to start. */
  readonly stuckForMs: number;
}

export function startsEarlier({ versions }: WholeJob): boolean {
  return [...versions.values()].some(({ isEarlier }) => isEarlier);
}
