import type { Command, CommandPiece, Entry, Outcome } from "@steppe/proto";
import { Changes } from "./changes.ts";
import { changeAcl } from "./commands/acl.ts";
import { applyPlan } from "./commands/apply-plan.ts";
import { setAutopilotConfiguration } from "./commands/autopilot-configuration.ts";
import { collectGarbage, deleteEvaluations, reconcileSummaries } from "./commands/collect-garbage.ts";
import {
  advanceDeployments,
  failDeployment,
  moveDeployment,
  pauseDeployment,
  promoteDeployment,
  setAllocationHealth,
  unblockDeployment,
} from "./commands/deployments.ts";
import { deregisterJob } from "./commands/deregister-job.ts";
import { deregisterService } from "./commands/deregister-service.ts";
import { dispatchJob } from "./commands/dispatch-job.ts";
import { completeDrains, migrateAllocations, updateNodeDrain } from "./commands/drains.ts";
import { evaluateJob, upsertEvaluations } from "./commands/evaluations.ts";
import { setFailovers, updateRegion } from "./commands/failover.ts";
import { revertJob, setJobStability, tagJobVersion } from "./commands/job-versions.ts";
import { launchPeriodic } from "./commands/launch-periodic.ts";
import { claimLease, releaseLease } from "./commands/lease.ts";
import { deleteNamespaces, upsertNamespaces } from "./commands/namespaces.ts";
import { deleteNodePools, upsertNodePools } from "./commands/node-pools.ts";
import {
  deregisterNodes,
  evaluateNode,
  registerNode,
  updateNodeEligibility,
  updateNodeStatus,
} from "./commands/nodes.ts";
import { moveQueuedWrite, queueWrite } from "./commands/queued-writes.ts";
import { raiseLogVersion } from "./commands/raise-log-version.ts";
import { registerJob } from "./commands/register-job.ts";
import { oweAgain, registerCopy, settleCopies, stopCopy } from "./commands/rollouts.ts";
import { changeKeys } from "./commands/root-keys.ts";
import { restoreCounts, scaleJob } from "./commands/scale-job.ts";
import { setSchedulerConfiguration } from "./commands/scheduler-configuration.ts";
import { admitAllocation, updateLease } from "./commands/singleton-leases.ts";
import { castVote } from "./commands/singleton-votes.ts";
import { eraOf, stepTime } from "./commands/step-time.ts";
import { reportAllocations, stopAllocation, updateAllocations } from "./commands/update-allocations.ts";
import { expireVariableLocks, lockVariable, mergeVariable, writeVariable } from "./commands/variables.ts";
import { logSupports } from "./log-version.ts";
import { isStaleRead } from "./stale-read.ts";
import type { State } from "./state.ts";
import { createStep, done, refuse, type Step } from "./step.ts";
import { foldTableDigests } from "./table-digests.ts";
import { REMEMBER_BYTES_MAX } from "./tables/outcomes.ts";

export interface Applied {
  /** The applied entry, with the last chunk of each chunked command replaced by the reassembled command. */
  readonly entry: Entry;
  /** One for each command of the entry, in order. */
  readonly outcomes: readonly Outcome[];
  readonly changes: Changes;
}

/**
 * Applies one log entry. Deterministic: the same state and entry give the same state, outcomes and changes on every
 * replica. Throws only if an invariant is broken: an entry out of order, an unknown command, or a digest that differs
 * from the leader's. The replica must then stop, since it can no longer agree with the others.
 */
export function apply(state: State, index: number, entry: Entry): Applied {
  if (state.index !== 0 && index !== state.index + 1) {
    throw new Error(`entry ${index} does not follow ${state.index}, the last one applied`);
  }
  const { logVersion } = state;
  state.index = index;
  if ((entry.Era ?? 0) === eraOf(state)) state.time = Math.max(state.time, entry.Time);
  const changes = new Changes(index);
  const Commands = entry.Commands.map((command) => state.pieces.reassemble(command));
  const outcomes = Commands.map((command) => applyOnce(state, command, changes));
  // Fold in the table digests at each change of the lease. The next renewal compares the result with the leader's.
  if (changes.lease && logSupports(state.logVersion, "tableDigests")) foldTableDigests(state);
  state.digest.number(index);
  state.digest.seal();
  // An older release stops in the middle of a raise, and can still claim the lease with that index and an unfinished
  // digest. Comparing it would stop every replica. The digests at later indexes cover this entry too.
  if (state.logVersion === logVersion) state.digests.add(index, state.digest.value);
  return { entry: { ...entry, Commands }, outcomes, changes };
}

/** Deduplicates by request ID: a repeated command gets the first outcome and changes nothing. */
function applyOnce(state: State, command: Command, changes: Changes): Outcome {
  const known = state.outcomeOf(command.RequestID);
  if (known !== undefined) return known;
  // Only `apply` knows how many IDs a command needs, so they derive from a seed. The request ID cannot be that seed,
  // because a client may reuse an idempotency key after it has expired.
  const step = createStep(state.index, state.time, command.IDSeed, changes, command.Traceparent);
  // Not remembered, because the write is repeated under the same request ID.
  if (isStaleRead(state, command.Kind))
    return refuse(step, "stale-read", "the state changed while the write was checked");
  changes.begin(command);
  const outcome = dispatch(state, step, command);
  outcome.Fingerprint = command.Fingerprint;
  const isChunk = command.Kind?.$case === "CommandPiece";
  const outcomes = command.RememberLong ? state.longOutcomes : state.outcomes;
  const bytesMax = logSupports(state.logVersion, "outcomeBytes") ? REMEMBER_BYTES_MAX : Number.POSITIVE_INFINITY;
  if (command.RequestID !== "" && !isChunk) outcomes.remember(command.RequestID, outcome, state.time, bytesMax);
  state.digest.text(outcome.Refusal?.Code ?? "");
  return outcome;
}

function bufferChunk(state: State, step: Step, chunk: CommandPiece): Outcome {
  state.digest.text(chunk.Cut);
  state.digest.number(chunk.Number);
  if (chunk.Last)
    return refuse(
      step,
      "no-quorum",
      "part of the request was lost before it reached the log: nothing was changed, retry the request",
    );
  state.pieces.keep(chunk, state.time);
  return done(step);
}

function dispatch(state: State, step: Step, { Kind: kind }: Command): Outcome {
  switch (kind?.$case) {
    case "RegisterJob":
      return registerJob(state, step, kind.value);
    case "DeregisterJob":
      return deregisterJob(state, step, kind.value);
    case "EvaluateJob":
      return evaluateJob(state, step, kind.value);
    case "LaunchPeriodic":
      return launchPeriodic(state, step, kind.value);
    case "UpsertEvaluations":
      return upsertEvaluations(state, step, kind.value);
    case "ApplyPlan":
      return applyPlan(state, step, kind.value);
    case "RegisterNode":
      return registerNode(state, step, kind.value);
    case "DeregisterNodes":
      return deregisterNodes(state, step, kind.value);
    case "UpdateNodeStatus":
      return updateNodeStatus(state, step, kind.value);
    case "UpdateNodeEligibility":
      return updateNodeEligibility(state, step, kind.value);
    case "UpdateAllocations":
      return updateAllocations(state, step, kind.value);
    case "ReportAllocations":
      return reportAllocations(state, step, kind.value);
    case "ClaimLease":
      return claimLease(state, step, kind.value);
    case "ReleaseLease":
      return releaseLease(state, step, kind.value);
    case "SetAutopilotConfiguration":
      return setAutopilotConfiguration(state, step, kind.value);
    case "SetSchedulerConfiguration":
      return setSchedulerConfiguration(state, step, kind.value);
    case "Barrier":
      return kind.value.Keys === undefined ? done(step) : changeKeys(state, step, kind.value.Keys);
    case "UpdateNodeDrain":
      return updateNodeDrain(state, step, kind.value);
    case "EvaluateNode":
      return evaluateNode(state, step, kind.value);
    case "MigrateAllocations":
      return migrateAllocations(state, step, kind.value);
    case "CompleteDrains":
      return completeDrains(state, step, kind.value);
    case "PromoteDeployment":
      return promoteDeployment(state, step, kind.value);
    case "PauseDeployment":
      return pauseDeployment(state, step, kind.value);
    case "FailDeployment":
      return failDeployment(state, step, kind.value);
    case "UnblockDeployment":
      return unblockDeployment(state, step, kind.value);
    case "SetAllocationHealth":
      return setAllocationHealth(state, step, kind.value);
    case "AdvanceDeployments":
      return advanceDeployments(state, step, kind.value);
    case "SetJobStability":
      return setJobStability(state, step, kind.value);
    case "RevertJob":
      return revertJob(state, step, kind.value);
    case "UpsertNamespaces":
      return upsertNamespaces(state, step, kind.value);
    case "DeleteNamespaces":
      return deleteNamespaces(state, step, kind.value);
    case "UpsertNodePools":
      return upsertNodePools(state, step, kind.value);
    case "DeleteNodePools":
      return deleteNodePools(state, step, kind.value);
    case "DispatchJob":
      return dispatchJob(state, step, kind.value);
    case "RestoreCounts":
      return restoreCounts(state, step, kind.value);
    case "ScaleJob":
      return scaleJob(state, step, kind.value);
    case "DeregisterService":
      return deregisterService(state, step, kind.value);
    case "TagJobVersion":
      return tagJobVersion(state, step, kind.value);
    case "StopAllocation":
      return stopAllocation(state, step, kind.value);
    case "DeleteEvaluations":
      return deleteEvaluations(state, step, kind.value);
    case "CollectGarbage":
      return collectGarbage(state, step, kind.value);
    case "ReconcileSummaries":
      return reconcileSummaries(state, step, kind.value);
    case "WriteVariable":
      return writeVariable(state, step, kind.value);
    case "MergeVariable":
      return mergeVariable(state, step, kind.value);
    case "LockVariable":
      return lockVariable(state, step, kind.value);
    case "ExpireVariableLocks":
      return expireVariableLocks(state, step, kind.value);
    case "SettleCopies":
      return settleCopies(state, step, kind.value);
    case "RegisterCopy":
      return registerCopy(state, step, kind.value);
    case "StopCopy":
      return stopCopy(state, step, kind.value);
    case "QueueWrite":
      return queueWrite(state, step, kind.value);
    case "MoveQueuedWrite":
      return moveQueuedWrite(state, step, kind.value);
    case "RefuseQueuedWrite":
      return { ...done(step), Refusal: kind.value.Refusal };
    case "MoveDeployment":
      return moveDeployment(state, step, kind.value);
    case "CommandPiece":
      return bufferChunk(state, step, kind.value);
    case "ChangeAcl":
      return changeAcl(state, step, kind.value);
    case "RaiseLogVersion":
      return raiseLogVersion(state, step, kind.value);
    case "OweAgain":
      return oweAgain(state, step, kind.value);
    case "UpdateRegion":
      return updateRegion(state, step, kind.value);
    case "SetFailovers":
      return setFailovers(state, step, kind.value);
    case "CastVote":
      return castVote(state, step, kind.value);
    case "UpdateLease":
      return updateLease(state, step, kind.value);
    case "AdmitAllocation":
      return admitAllocation(state, step, kind.value);
    case "StepTime":
      return stepTime(state, step, kind.value);
    case undefined:
      throw new Error(`entry ${state.index} has a command that this version does not know; upgrade this server`);
    default:
      return kind satisfies never;
  }
}
