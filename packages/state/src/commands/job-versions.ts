import type { Outcome, RevertJob, SetJobStability, TagJobVersion } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";
import { markStable } from "./deployment-lifecycle.ts";
import { createEvaluation, isDispatchable } from "./evaluations.ts";
import { pruneJob } from "./prune-job.ts";
import { carrySource, putJob, singletonConflict, singletonElsewhere } from "./register-job.ts";

/** Registers an older version again. Its specification becomes the newest version. */
export function revertJob(state: State, step: Step, command: RevertJob): Outcome {
  const { Namespace, JobID, JobVersion, EnforcePriorVersion } = command;
  const job = state.jobs.get(Namespace, JobID);
  if (job === undefined) return refuse(step, "refused", `job ${JSON.stringify(JobID)} not found`);
  const { Version } = job.job;
  if (JobVersion === Version) return refuse(step, "refused", "can't revert to current version");
  const target = job.version(JobVersion);
  if (target === undefined) return refuse(step, "refused", versionNotFound(command));
  if (EnforcePriorVersion !== undefined && EnforcePriorVersion !== Version) {
    return refuse(step, "refused", `Current job has version ${Version}; enforcing version ${EnforcePriorVersion}`);
  }
  const conflict =
    singletonConflict(state, target, job.job) ??
    (logSupports(state.logVersion, "plan") ? singletonElsewhere(state, target) : undefined);
  if (conflict !== undefined) return refuse(step, "refused", conflict);
  const source = job.sourceOf(JobVersion);
  const stored = putJob(state, step, target, job);
  carrySource(state, stored, source);
  const evaluates = stored.job.Periodic === undefined && !isDispatchable(state, stored.job);
  const evaluation = evaluates ? createEvaluation(state, step, stored.job, "job-register") : undefined;
  state.refreshStatus(step, stored);
  return done(step, {
    EvalID: evaluation?.ID ?? "",
    EvalCreateIndex: evaluation?.CreateIndex ?? 0,
    JobModifyIndex: stored.job.JobModifyIndex,
  });
}

/** Marks a job version as stable or unstable at a user's request. Rollbacks choose among the stable versions. */
export function setJobStability(state: State, step: Step, command: SetJobStability): Outcome {
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job?.version(command.JobVersion) === undefined) return refuse(step, "refused", versionNotFound(command));
  markStable(state, step, job, command.JobVersion, command.Stable);
  return done(step);
}

function versionNotFound({ Namespace, JobID, JobVersion }: Pick<RevertJob, "Namespace" | "JobID" | "JobVersion">) {
  return `job ${JSON.stringify(JobID)} in namespace ${JSON.stringify(Namespace)} at version ${JobVersion} not found`;
}

/** Adds or removes a job version's tag. A tagged version is never pruned. */
export function tagJobVersion(state: State, step: Step, command: TagJobVersion): Outcome {
  const { Namespace, JobID, Name, Version } = command;
  const job = state.jobs.get(Namespace, JobID);
  const tagged = job?.versions.find(({ VersionTag }) => VersionTag?.Name === Name);
  if (command.Remove) {
    if (job === undefined || tagged === undefined) {
      return refuse(step, "not-found", `tag ${JSON.stringify(Name)} not found on job ${JSON.stringify(JobID)}`);
    }
    setTag(state, step, job, tagged.Version, undefined);
    return done(step, { VersionTag: tagged.VersionTag });
  }
  if (job?.version(Version) === undefined) {
    return refuse(step, "not-found", `job ${JSON.stringify(JobID)} version ${Version} not found`);
  }
  if (tagged !== undefined && tagged.Version !== Version) {
    const text = `tag ${JSON.stringify(Name)} already exists on a different version of job ${JSON.stringify(JobID)}`;
    return refuse(step, "refused", text);
  }
  const tag = { Name, Description: command.Description, TaggedTime: step.time };
  setTag(state, step, job, Version, tag);
  return done(step, { VersionTag: tag });
}

function setTag(state: State, step: Step, job: JobState, version: number, VersionTag: Outcome["VersionTag"]): void {
  job.amendVersion(version, { VersionTag, ModifyIndex: step.index });
  pruneJob(state, step, job);
  state.touchJob(step, job);
}
