// Many commands create a job or job version from a stored job, and the admission rules may have changed since that job
// was registered. Such commands are checked here, before the log, so that `apply` needs neither tokens nor
// configuration.

import { type Logger, limitProblems, own, SteppeError, specChanged } from "@steppe/model";
import { type Command, type Job, Outcome, type ScaleJob } from "@steppe/proto";
import { rollbackVersion, type StateView } from "@steppe/state";
import type { Propose } from "../region-log.ts";
import type { Writer } from "../replica/write.ts";
import type { ServerSettings } from "../settings.ts";
import { placeProblem } from "./job-place.ts";
import { requireJobRights } from "./job-rights.ts";

type Kind = NonNullable<Command["Kind"]>;

export interface AdmissionDeps {
  readonly config: ServerSettings;
  readonly view: StateView;
}

/** A version that no job reaches. */
const NO_VERSION = Number.MAX_SAFE_INTEGER;

/** Wraps the API's writer to refuse a command if the same caller could not register the job that it would create. */
export function admittingWriter(writer: Writer, deps: AdmissionDeps): Writer {
  const { view } = deps;
  return {
    wallNs: () => writer.wallNs(),
    async write(options, call, kind) {
      const job = jobMadeBy(kind, view);
      if (job === undefined) return await writer.write(options, call, withoutTarget(kind));
      // As in Nomad, scaling or dispatching a job needs no permission on the volumes that the job already mounts.
      const granted = kind.$case === "RevertJob" ? undefined : view.jobs.get(job.Namespace, job.ID)?.job;
      if (call.access !== undefined) requireJobRights(call.access, job, granted);
      // Marking a version as stable runs nothing yet. A later rollback is checked against the rules in force then.
      const problem = kind.$case === "SetJobStability" ? undefined : problemOf(job, deps);
      if (problem === undefined) return await writer.write(options, call, kind);
      if (!("DeploymentID" in kind.value)) throw new SteppeError("refused", problem);
      const remedy = "mark that version as unstable to fail the deployment without a rollback";
      throw new SteppeError("refused", `cannot roll back to job version ${job.Version}: ${problem}; ${remedy}`);
    },
  };
}

/**
 * Wraps the leader's proposer. If the version that a failed deployment would roll back to breaks the admission rules,
 * the deployment fails without a rollback. A periodic job that breaks the rules is not launched until it is allowed
 * again.
 */
export function admittingProposer(propose: Propose, deps: AdmissionDeps, logger: Logger): Propose {
  const warned = new WeakSet<Job>();
  return (kind, options) => {
    const job = jobMadeBy(kind, deps.view);
    const problem = job && problemOf(job, deps);
    if (job === undefined || problem === undefined) return propose(kind, options);
    if (kind.$case === "FailDeployment") {
      const StatusDescription = `${kind.value.StatusDescription} - not rolling back to job version ${job.Version}: ${problem}`;
      return propose({ ...kind, value: { ...kind.value, StatusDescription, Rollback: false } }, options);
    }
    if (!warned.has(job)) {
      logger.warn({ namespace: job.Namespace, job: job.ID, reason: problem }, "periodic job not launched");
      warned.add(job);
    }
    return Promise.resolve(Outcome.create({ Refusal: { Code: "refused", Message: problem } }));
  };
}

function problemOf(job: Job, { view, config: { server } }: AdmissionDeps): string | undefined {
  const limits = { priorityMax: server.jobMaxPriority, countMax: server.jobMaxCount };
  return limitProblems(job, limits)[0] ?? placeProblem(view, job);
}

/**
 * Makes a revert to a job version that this replica does not have fail in `apply`. Otherwise the revert would skip the
 * admission checks if that version were registered meanwhile. The command must still go to the log, which returns the
 * first outcome if the request is a retry.
 */
function withoutTarget(kind: Kind): Kind {
  return kind.$case === "RevertJob" ? { ...kind, value: { ...kind.value, EnforcePriorVersion: NO_VERSION } } : kind;
}

/** The job that the command would store, if it makes one from a stored job. */
function jobMadeBy(kind: Kind, view: StateView): Job | undefined {
  const stored = (it: { readonly Namespace: string; readonly JobID: string }) => view.jobs.get(it.Namespace, it.JobID);
  const version = (it: { readonly Namespace: string; readonly JobID: string; readonly JobVersion: number }) =>
    stored(it)?.versions.find(({ Version }) => Version === it.JobVersion);
  switch (kind.$case) {
    case "RevertJob":
      return version(kind.value);
    // The `Stable` flag selects the version that an automatic rollback restores. That rollback has no caller whose
    // permissions could be checked, so the caller who changes the flag is checked instead.
    case "SetJobStability": {
      const job = version(kind.value);
      if (job === undefined || kind.value.Stable) return job;
      const versions = stored(kind.value)?.versions ?? [];
      if (rollbackVersion(view, { job, versions }) !== job) return undefined;
      return rollbackVersion(view, { job, versions: versions.filter((it) => it !== job) });
    }
    case "ScaleJob":
      return scaledUp(stored(kind.value)?.job, kind.value);
    case "DispatchJob":
    case "LaunchPeriodic":
      return stored(kind.value)?.job;
    case "FailDeployment": {
      const { DeploymentID, Term, Rollback } = kind.value;
      return Term === 0 || Rollback ? rollbackTarget(view, DeploymentID) : undefined;
    }
    case "SetAllocationHealth": {
      const { DeploymentID, UnhealthyAllocationIDs: ids } = kind.value;
      const groupOf = (id: string) => view.allocations.get(id)?.TaskGroup ?? "";
      return rollbackTarget(view, DeploymentID, ids.map(groupOf));
    }
    default:
      return undefined;
  }
}

/** The job with its new count, if the command scales it up. Scaling down is unchecked, so any job can be wound down. */
function scaledUp(job: Job | undefined, { Group, Count = 0 }: ScaleJob): Job | undefined {
  const group = job?.TaskGroups.find(({ Name }) => Name === Group);
  if (job === undefined || group === undefined || Count <= (group.Count ?? 1)) return undefined;
  return { ...job, TaskGroups: job.TaskGroups.map((it) => (it === group ? { ...it, Count } : it)) };
}

/** The job version that is restored if the task groups in `failed` (by default, all groups) fail. */
function rollbackTarget(view: StateView, deploymentId: string, failed?: readonly string[]): Job | undefined {
  const entry = view.deployments.get(deploymentId);
  if (!entry?.active) return undefined;
  const { Namespace, JobID, TaskGroups } = entry.deployment;
  if (!(failed ?? Object.keys(TaskGroups)).some((name) => own(TaskGroups, name)?.AutoRevert)) return undefined;
  const stored = view.jobs.get(Namespace, JobID);
  const stable = stored && rollbackVersion(view, stored);
  return stored && stable && specChanged(stable, stored.job) ? stable : undefined;
}
