import { DesiredUpdates } from "@steppe/proto";
import type { GroupChanges, Wanted } from "./changes.ts";
import { asPaused, type GroupOptions, newDeploymentState } from "./group.ts";
import { isHeld } from "./pace.ts";
import { isCanarying } from "./rollout.ts";

/**
 * Fast path of `compareGroup` for a group without allocations, by far the most frequent case. It avoids creating two
 * dozen empty lists. Returns undefined if the full comparison is needed: the group has an active deployment, or the job
 * is a multiregion service.
 */
export function firstPlacements(given: GroupOptions): GroupChanges | undefined {
  const { group, rollout } = given.rollout.pending ? asPaused(given) : given;
  if (rollout.state !== undefined || given.failover !== undefined) return undefined;
  const begun = newDeploymentState(NOTHING, NOTHING_KEPT, given);
  if (isCanarying(begun)) return undefined;
  const wanted: Wanted[] = [];
  if (!isHeld(rollout, begun)) for (let nameIndex = 0; nameIndex < given.count; nameIndex++) wanted.push({ nameIndex });
  return {
    group,
    stops: NOTHING,
    inPlace: NOTHING,
    staying: NOTHING,
    wanted,
    later: NOTHING,
    disconnects: NOTHING,
    timeouts: NOTHING,
    reconnects: NOTHING,
    heldBack: 0,
    begun,
    desired: { ...DesiredUpdates.create(), Place: wanted.length },
    complete: false,
  };
}

const NOTHING: readonly never[] = Object.freeze([]);
const NOTHING_KEPT = { inPlace: [], destructive: [] };
