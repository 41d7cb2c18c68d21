// Registers a multiregion job: in the region that receives the request, and in the regions that the job is then
// delivered to.

import { applyCounts, asReceived, loweredCounts } from "@steppe/federation";
import { regionsOf, specChanged } from "@steppe/model";
import {
  type Job,
  type JobRegisterRequest,
  type JobRegisterResponse,
  type OwedCopies,
  RegisterJob,
} from "@steppe/proto";
import { inSlices } from "@steppe/server";
import { type JobView, jobKey, type StateView } from "@steppe/state";
import type { WriteCall } from "../calls.ts";
import { admitJob, keptSource } from "../jobs/admit.ts";
import { chooseInterpolation } from "../jobs/interpolation.ts";
import type { Region } from "../region.ts";
import { prepareSingleton, requireLongerThanElection } from "./singleton.ts";
import { type Submission, wasStoppedEverywhere } from "./submission.ts";

/** A larger job source is not replicated to other regions, so that it cannot delay the job on a slow link. */
const DELIVERED_SOURCE_BYTES_MAX = 128 * 1024;

type Options = Omit<JobRegisterRequest, "Write" | "Job" | "PreserveCounts">;

/** Derives this region's job from a multiregion submission, and validates it for a registration or plan. */
export async function admitRegional(
  { Job: submitted, Counts, staysStopped = false }: Pick<Submission, "Job" | "Counts" | "staysStopped">,
  call: WriteCall,
  here: Region,
  isDelivered = false,
): Promise<{ job: Job; PreserveCounts: boolean; warnings: string[] }> {
  const { config, view, clock, globalWrites, jobLimits } = here;
  const job = { ...globalWrites.here(submitted), Stop: submitted.Stop || staysStopped, Rollout: 0, Proved: false };
  const warnings = await inSlices(admitJob(job, call.options, view, jobLimits, isDelivered), clock);
  warnings.push(...chooseInterpolation(job, view));
  requireLongerThanElection(job, config.server.leaseTtlMs);
  return { job, PreserveCounts: applyCounts(view, view.jobs.get(job.Namespace, job.ID), job, Counts), warnings };
}

/**
 * Registers the job in the local region, and has it delivered to the job's other regions. With `mayStartHere`, if the
 * job was stopped in the local region alone, and the request starts it again unchanged, nothing is sent to the other
 * regions.
 */
export async function registerMultiregion(
  submission: Submission,
  options: Options & { readonly mayStartHere: boolean },
  call: WriteCall,
  here: Region,
): Promise<JobRegisterResponse> {
  const { view, config, globalWrites, jobLimits } = here;
  const { EnforceIndex, JobModifyIndex, EvalPriority, PreserveResources } = options;
  const { job, PreserveCounts, warnings } = await admitRegional(submission, call, here);
  await prepareSingleton(job, call, here);
  const entry = view.jobs.get(job.Namespace, job.ID);
  const Submission = keptSource(options.Submission, jobLimits.sourceBytesMax, warnings);
  const fields = { EnforceIndex, JobModifyIndex, EvalPriority, PreserveCounts, PreserveResources, Submission };
  const Register = { ...fields, Job: { ...job, SubmittedBy: call.author }, CheckPlace: true };
  if (options.mayStartHere && entry !== undefined && undoesLocalStop(view, entry, job)) {
    Register.Job.Rollout = entry.job.Rollout;
    Register.Job.Proved = entry.job.Proved;
    return { ...(await call.write("RegisterJob", Register)), Warnings: warnings };
  }
  const lowered = new Map(regionsOf(job).map((name) => [name, loweredCounts(view, submission, name)]));
  const submitted = { ...submission.Job, Region: config.region, SubmittedBy: "", Rollout: 0, Proved: false };
  const { outcome, warnings: elsewhere } = await globalWrites.register(call.options, call, Register, {
    Job: PreserveResources && entry !== undefined ? withResourcesOf(entry.job, submitted) : submitted,
    Counts: submission.Counts,
    Submission: keptSource(Submission, DELIVERED_SOURCE_BYTES_MAX, []),
  });
  // Regions that have received the job returned their own warnings about counts that the job lowers. Add such warnings
  // for the regions that have not received it yet.
  const unsaid = (view.owed.get(job.Namespace, job.ID)?.Regions ?? []).flatMap((name) => lowered.get(name) ?? []);
  return { ...outcome, Warnings: [...warnings, ...submission.warnings, ...elsewhere, ...unsaid] };
}

function undoesLocalStop(view: StateView, entry: JobView, job: Job): boolean {
  return entry.job.Stop && !wasStoppedEverywhere(view, entry) && !specChanged({ ...entry.job, Stop: false }, job);
}

/**
 * For `PreserveResources`: copies the local region's task resources into the job that is sent to the other regions,
 * which may have no resources of their own to preserve.
 */
function withResourcesOf(current: Job, submitted: Job): Job {
  const groups = new Map(current.TaskGroups.map(({ Name, Tasks }) => [Name, Tasks]));
  const TaskGroups = submitted.TaskGroups.map((group) => {
    const resources = new Map(groups.get(group.Name)?.map(({ Name, Resources }) => [Name, Resources]));
    return { ...group, Tasks: group.Tasks.map((it) => ({ ...it, Resources: resources.get(it.Name) ?? it.Resources })) };
  });
  return { ...submitted, TaskGroups };
}

/** Registers a job that another region delivered. It is validated again: this region may lack its node pool. */
export async function receiveRegistration(
  delivered: OwedCopies & { readonly Job: Job },
  call: WriteCall,
  here: Region,
): Promise<JobRegisterResponse> {
  const { view, config, jobLimits } = here;
  const { EvalPriority, PreserveResources, Rollout, Promoted } = delivered;
  const { job, PreserveCounts, warnings } = await admitRegional(delivered, call, here, true);
  const Submission = keptSource(delivered.Submission, jobLimits.sourceBytesMax, warnings);
  const fields = { EvalPriority, PreserveCounts, PreserveResources, Submission, CheckPlace: true };
  const Owed = asReceived(delivered, config.region);
  const Register = { ...RegisterJob.create(), ...fields, Job: { ...job, Proved: delivered.Job.Proved } };
  // A registration that arrives again, as with its global promotion, changes no count.
  const isNew = (view.jobs.get(job.Namespace, job.ID)?.rollout ?? 0) < Rollout;
  const lowered = isNew ? loweredCounts(view, delivered, config.region) : [];
  // A global canary promotion arrives under the same request ID as the job's registration, so add a suffix, or the
  // promotion could be dropped as a duplicate.
  const { options } = call;
  const write = Promoted && options?.RequestID ? { ...options, RequestID: `${options.RequestID}/promoted` } : options;
  const outcome = await call.write("RegisterCopy", { Register, Rollout, First: false, Owed }, write);
  if ((view.registrations.get(jobKey(job.Namespace, job.ID))?.Rollout ?? 0) > Rollout) {
    const ignored = `region "${config.region}" ignored the job, because it has a registration or stop with a later timestamp; run the job again to replace that one`;
    return { ...outcome, Warnings: [ignored] };
  }
  return { ...outcome, Warnings: [...warnings, ...lowered] };
}
