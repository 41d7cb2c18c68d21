/**
 * Which commands must not share a log entry. Pure.
 *
 * A client can make a write depend on the index of a job, a variable, or the scheduler or autopilot configuration.
 * All commands of an entry share its index. If two of them gave one object a new version, both versions would have the
 * same index, and a client that knows only the first could overwrite the second.
 */
import type { Command } from "@steppe/proto";

/** The objects that a command may give a new index. */
export interface Conflicts {
  readonly keys: readonly string[];
  /** `unnamed`: the affected job depends on the state, so the command conflicts with all commands that name a job. */
  readonly job?: "named" | "unnamed";
}

const NONE: Conflicts = { keys: [] };
/** Two such commands never write the same job: a job has one active deployment, and a launch uses an unused ID. */
const UNNAMED_JOB: Conflicts = { keys: [], job: "unnamed" };

/** The switch has no default, so a new command does not compile until it is listed. */
export function conflictsOf(kind: NonNullable<Command["Kind"]>): Conflicts {
  switch (kind.$case) {
    case "RegisterJob":
      return job(kind.value.Job?.Namespace, kind.value.Job?.ID);
    case "RegisterCopy":
      return job(kind.value.Register?.Job?.Namespace, kind.value.Register?.Job?.ID);
    case "DeregisterJob":
    case "RestoreCounts":
    case "RevertJob":
    case "ScaleJob":
      return job(kind.value.Namespace, kind.value.JobID);
    case "StopCopy":
      return job(kind.value.Deregister?.Namespace, kind.value.Deregister?.JobID);
    // A failed deployment may roll its job back, and a periodic launch creates a job with a predictable ID.
    case "FailDeployment":
    case "SetAllocationHealth":
    case "LaunchPeriodic":
    case "UpdateLease":
      return UNNAMED_JOB;
    case "WriteVariable":
    case "LockVariable":
      return { keys: [variableKey(kind.value.Variable)] };
    case "MergeVariable":
      return { keys: [variableKey(kind.value.Version)] };
    case "ExpireVariableLocks":
      return { keys: kind.value.Locks.map(variableKey) };
    case "SetSchedulerConfiguration":
    case "SetAutopilotConfiguration":
      return { keys: [kind.$case] };
    // A step ends the lease, and the other servers must first have seen it held, to wait for its holder to notice.
    case "ClaimLease":
    case "StepTime":
      return { keys: ["lease"] };
    // The new job's ID is random, so no other command of the entry can name it.
    case "DispatchJob":
      return NONE;
    // These change or remove a job, or encrypt a variable again, without giving it a new index to check.
    case "SetJobStability":
    case "TagJobVersion":
    case "CollectGarbage":
    case "Barrier":
      return NONE;
    // A chunk of a split command always has its own entry.
    case "CommandPiece":
      return NONE;
    // These write only objects whose index no client can check.
    case "AdmitAllocation":
    case "AdvanceDeployments":
    case "ApplyPlan":
    case "CastVote":
    case "ChangeAcl":
    case "CompleteDrains":
    case "DeleteEvaluations":
    case "DeleteNamespaces":
    case "DeleteNodePools":
    case "DeregisterNodes":
    case "DeregisterService":
    case "EvaluateJob":
    case "EvaluateNode":
    case "MigrateAllocations":
    case "MoveDeployment":
    case "MoveQueuedWrite":
    case "OweAgain":
    case "PauseDeployment":
    case "PromoteDeployment":
    case "QueueWrite":
    case "RaiseLogVersion":
    case "ReconcileSummaries":
    case "RefuseQueuedWrite":
    case "RegisterNode":
    case "ReleaseLease":
    case "ReportAllocations":
    case "SetFailovers":
    case "SettleCopies":
    case "StopAllocation":
    case "UnblockDeployment":
    case "UpdateAllocations":
    case "UpdateNodeDrain":
    case "UpdateNodeEligibility":
    case "UpdateNodeStatus":
    case "UpdateRegion":
    case "UpsertEvaluations":
    case "UpsertNamespaces":
    case "UpsertNodePools":
      return NONE;
  }
}

function job(namespace = "", id = ""): Conflicts {
  return { keys: [`job\0${namespace}\0${id}`], job: "named" };
}

function variableKey(variable: { readonly Namespace: string; readonly Path: string } | undefined): string {
  return `variable\0${variable?.Namespace}\0${variable?.Path}`;
}

/** Accumulates the conflicts of the commands added to one entry. */
export class EntryConflicts {
  readonly #keys: Set<string> = new Set();
  #job: Conflicts["job"];

  /** Adds a command's conflicts. Returns false, adding nothing, if the command must wait for the next entry. */
  tryAdd({ keys, job = this.#job }: Conflicts): boolean {
    if (this.#job !== undefined && job !== this.#job) return false;
    if (keys.some((key) => this.#keys.has(key))) return false;
    for (const key of keys) this.#keys.add(key);
    this.#job = job;
    return true;
  }
}
