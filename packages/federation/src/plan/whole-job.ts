// What `planJob` needs to know about one job, besides the view of the regions. `planner.ts` reads it from this region's
// state.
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
  /** The job's regions, in rollout order. */
  readonly regions: readonly NamedRegion[];
  /** When this region got its newest version, by its own clock. */
  readonly submitTime: number;
  /** This region's own report of the job, in the same form as the reports of other regions. */
  readonly here: ObservedJob;
  /**
   * The number (a timestamp that orders registrations across regions) of the registration that this region replicates
   * to other regions: the newest, or the one that it has reverted to; 0 if there is none.
   */
  readonly inForce: number;
  /** The numbers of the registrations that an operator has reverted here. */
  readonly reverted: readonly number[];
  /** Whether this region's newest version of the job is proved: some region has deployed it with healthy instances. */
  readonly isProved: boolean;
  /**
   * The job version that each group's new allocations would get now. Omits groups that exist only in an update that is
   * still unproved, or that this region has yet to deploy.
   */
  readonly versions: ReadonlyMap<string, GroupVersion>;
  /**
   * The job has deployments, so until some region has proved a new version healthy, a region starts it only in its turn
   * of the rollout.
   */
  readonly needsProof: boolean;
  /**
   * The local region's counts from before a registration that moved counts between regions, and that another region has
   * rolled back. Empty once they are restored.
   */
  readonly restored: Counts;
  readonly failover: FailoverPolicy | undefined;
  /**
   * From the previous plan: the regions whose instances run elsewhere (`Covers`), and what is added to the local counts
   * (`Extra`). They delay a failback, but do not affect how instances are divided.
   */
  readonly decided: Pick<JobFailover, "Covers" | "Extra">;
  readonly rollout: Rollout | undefined;
  readonly singleton: Singleton | undefined;
}

export interface GroupVersion {
  readonly version: number;
  /** True if `version` is the last good version, used in place of the newest. */
  readonly isEarlier: boolean;
}

export interface NamedRegion {
  readonly name: string;
  readonly membership: RegionMembership;
  /**
   * The region's group counts, after any local stop, scaling or revert that it reported. Keyed by the group names of
   * the local region's job.
   */
  readonly own: Counts;
  /**
   * The weight of a standby region, which runs nothing until another is lost, when a lost region's instances are
   * divided. Other regions are weighted by their own counts.
   */
  readonly weight: number | undefined;
}

/** This region's active deployment of the newest registration, or of a rollback that waits for its turn. */
export interface Rollout {
  readonly deployment: Deployment;
  readonly strategy: MultiregionStrategy | undefined;
  readonly progress: RolloutProgress;
  /**
   * Why the deployment is held in `pending`, such as that the version has failed in another region. An earlier plan,
   * perhaps of an earlier leader, has recorded these reasons on the deployment.
   */
  readonly holds: readonly RolloutHold[];
  /** The region that received the registration, if that is known. */
  readonly origin: string | undefined;
  /** Allocations of another version of a service job run here. */
  readonly isOutdated: boolean;
  /** The last progress on this registration that each region reported to this leader. */
  readonly lastSeen: ReadonlyMap<string, RolloutProgress>;
  /** Why the given region has rejected the registration; undefined if it has not. */
  rejectionBy(region: string): string | undefined;
}

export interface Singleton {
  readonly policy: SingletonPolicy;
  readonly report: SingletonReport;
  /** Some group has no node here, and has had none for longer than a node agent's restart may take. */
  readonly hasNoNode: boolean;
  /**
   * How long this region has held the singleton's lease with an allocation that it cannot place, or that no node
   * starts.
   */
  readonly stuckForMs: number;
}

export function startsEarlier({ versions }: WholeJob): boolean {
  return [...versions.values()].some(({ isEarlier }) => isEarlier);
}
