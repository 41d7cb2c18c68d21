// What this region knows about another region's part in one rollout. `situation.ts` derives it from the regions'
// reports (the `FederationView`).
import type { RolloutProgress } from "@steppe/proto";
import type { RegionMembership } from "../context.ts";
import type { Phase } from "./turns.ts";

export type OtherRegion = SilentRegion | Current | Ahead;

/** A region that does not report on this version, nor on a later one. */
type SilentRegion = Unresponsive | Unreported | Behind;

/** Why other regions run the instances of a region that still responds. Undefined if they run none of them. */
export type Cover = "draining" | "no-nodes" | "unhealthy" | undefined;

interface Named {
  readonly name: string;
  readonly membership: RegionMembership;
  /** The last progress on this version that the region reported to this leader. */
  readonly last: RolloutProgress | undefined;
}

interface Silent extends Named {
  /** Why the region rejects the job. */
  readonly rejection: string | undefined;
}

/** The region's reports do not arrive. */
interface Unresponsive extends Silent {
  readonly kind: "unresponsive";
  readonly phase: "waiting" | "running" | "away";
  /** Set while neither this region nor any responding region can reach the region. Unix nanoseconds. */
  readonly unreachableSince: number | undefined;
  /** No majority has declared the region lost, so it may be deploying unobserved. */
  readonly mayBeRunning: boolean;
  /** A report is expected soon, as when a partition has just healed. */
  readonly isAwaited: boolean;
}

/** The region responds, but has not reported on this job yet. */
interface Unreported extends Silent {
  readonly kind: "unreported";
  readonly phase: "waiting";
  readonly cover: Cover;
}

/** The region lacks this registration, or is not a member of the federation. */
interface Behind extends Silent {
  readonly kind: "behind";
  readonly phase: "waiting" | "away";
  readonly cover: Cover;
}

/** The region reports its progress on the job version that the local region is rolling out. */
interface Current extends Named {
  readonly kind: "current";
  readonly phase: Phase;
  readonly cover: Cover;
}

/** The region has a later registration or global stop, so it no longer reports on this version. */
interface Ahead extends Named {
  readonly kind: "ahead";
  readonly phase: "over";
  readonly cover: Cover;
}

export function isSilent(region: OtherRegion): region is SilentRegion {
  return region.kind !== "current" && region.kind !== "ahead";
}

/** Whether the region's progress is unknown, but its report is expected soon. */
export function isAwaited(region: OtherRegion): boolean {
  return region.kind === "unresponsive" ? region.isAwaited : region.kind === "unreported";
}

export function coverOf(region: OtherRegion): Cover {
  return region.kind === "unresponsive" ? undefined : region.cover;
}

export function rejectionOf(region: OtherRegion): string | undefined {
  return isSilent(region) ? region.rejection : undefined;
}
