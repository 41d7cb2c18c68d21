import { ranSuccessfully } from "@steppe/model";
import type { Evaluation, Job, Node } from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import { disconnectOf, maySurvive } from "./disconnect.ts";
import { isDown, isGone } from "./rules.ts";
import type { Updates } from "./updates.ts";

/**
 * The reconciler's classification of an allocation of a system or sysbatch job:
 * - `ignore`: ended or stopping; the node still needs an allocation
 * - `settled`: ended, and the node gets no new allocation
 * - `lost`: its node is down, or disconnected for too long
 * - `drain`: marked for migration off its node
 * - `disconnect`: its node has just disconnected, and may still be running it
 * - `unknown`: marked unknown by an earlier pass, and not reconnected yet
 * - `reconnect`: its node has reconnected and still runs it
 * - `stop`: the group should no longer run on the node
 * - `keep`: live, and may continue
 */
export type SystemBucket =
  | "ignore"
  | "settled"
  | "lost"
  | "drain"
  | "stop"
  | "disconnect"
  | "unknown"
  | "reconnect"
  | "keep";

export interface SystemCase {
  readonly allocation: AllocationView;
  readonly evaluation: Evaluation;
  readonly job: Job;
  /** Undefined when the node is gone. */
  readonly node: Node | undefined;
  readonly updates: Updates;
  /** Unix nanoseconds. */
  readonly now: number;
  /** The job still runs the group and the node is feasible for it, even if the node accepts no new placements. */
  readonly belongs: boolean;
  /** The earlier version that a multiregion job places instead of the current one. */
  readonly fallback: Job | undefined;
}

type Rule = readonly [name: string, holds: (it: SystemCase) => boolean, bucket: SystemBucket];

/** The classification rules for system and sysbatch jobs. The first matching rule decides. */
const SYSTEM_RULES: readonly Rule[] = [
  ["told to stop, but a sysbatch task of this version ended well first", isDoneDespiteStop, "settled"],
  ["lost, sysbatch: it may have done its work unseen", isLostOnce, "settled"],
  ["told to stop", ({ allocation }) => allocation.DesiredStatus !== "run", "ignore"],
  ["ended, sysbatch: once a node and version", hasEndedOnce, "settled"],
  ["failed, and its own failure is what is looked at: restarts are up to the node", isOwnFailure, "settled"],
  ["ended", ({ allocation }) => allocation.clientTerminal, "ignore"],
  ["its node is down or gone", ({ node }) => isGone(node), "lost"],
  ["the job is stopped, has no such group, or it does not suit the node", ({ belongs }) => !belongs, "stop"],
  ["unknown for longer than its group allows", isExpired, "lost"],
  ["its node is disconnected, as its group allows", (it) => maySurvive(it.allocation, it.node), "disconnect"],
  ["unknown, and not heard of since", isAway, "unknown"],
  ["unknown before, and back", ({ allocation }) => allocation.UnknownSince !== 0, "reconnect"],
  ["its node is disconnected, which its group does not allow", ({ node }) => isDown(node), "lost"],
  ["it is to leave its node", ({ allocation }) => allocation.Migrate, "drain"],
  ["runs", () => true, "keep"],
];

export function classifySystem(it: SystemCase): SystemBucket {
  return SYSTEM_RULES.find(([, holds]) => holds(it))?.[2] ?? "keep";
}

const isOnce = ({ job }: SystemCase): boolean => job.Type === "sysbatch";

function isDoneDespiteStop(it: SystemCase): boolean {
  const { allocation, updates } = it;
  const done = allocation.ClientStatus === "complete" && ranSuccessfully({ TaskStates: allocation.TaskForms });
  return allocation.DesiredStatus !== "run" && isOnce(it) && done && updates.isCurrent(allocation);
}

function isLostOnce(it: SystemCase): boolean {
  return isOnce(it) && it.allocation.ClientStatus === "lost" && it.updates.isCurrent(it.allocation);
}

function hasEndedOnce(it: SystemCase): boolean {
  const { ClientStatus } = it.allocation;
  return (
    isOnce(it) && (ClientStatus === "complete" || ClientStatus === "failed") && it.updates.isCurrent(it.allocation)
  );
}

/**
 * An evaluation triggered by a failure does not replace failed allocations, or a broken task would loop without delay.
 */
function isOwnFailure({ allocation, evaluation, updates, fallback }: SystemCase): boolean {
  const wouldRepeat = updates.isCurrent(allocation) || allocation.Job.Version === fallback?.Version;
  return allocation.ClientStatus === "failed" && evaluation.TriggeredBy === "alloc-failure" && wouldRepeat;
}

function isExpired({ allocation, evaluation, now }: SystemCase): boolean {
  const { ClientStatus, FollowupEvalID, UnknownSince } = allocation;
  if (UnknownSince === 0 || ClientStatus !== "unknown") return false;
  return FollowupEvalID === evaluation.ID || UnknownSince + (disconnectOf(allocation)?.LostAfter ?? 0) <= now;
}

function isAway({ allocation, node }: SystemCase): boolean {
  return allocation.UnknownSince !== 0 && (allocation.ClientStatus === "unknown" || node?.Status !== "ready");
}
