// Works out what a request with a multiregion job means for all of its regions. The job may come from a job file, or be
// a regional job that a client read and sent back, as `job start` and read-modify-write tools do.

import {
  groupCounts,
  inferSubmitted,
  newestRegistration,
  preservedCounts,
  type Registration,
  recoverSubmitted,
  registrationOf,
  stopsEverywhere,
  wasStored,
} from "@steppe/federation";
import {
  canonicalizing,
  countIn,
  isRegionalJob,
  multiError,
  namesRegions,
  quote,
  regionalJob,
  regionsOf,
  SteppeError,
  validating,
} from "@steppe/model";
import {
  type Job,
  type JobRegisterRequest,
  JobVersionsRequest,
  OwedCopies,
  QueryOptions,
  type RegionCount,
} from "@steppe/proto";
import { defaultPool, inSlices } from "@steppe/server";
import type { JobView, StateView } from "@steppe/state";
import type { WriteCall } from "../calls.ts";
import { warningsOf } from "../jobs/admit.ts";
import type { Region } from "../region.ts";

/** The timeout for reading other regions' job versions. Short enough for a forwarded request to finish in time. */
const HISTORY_MS = 1_500;

export interface Submission {
  /** The job in the form of a job file, before any region's values are applied. */
  readonly Job: Job;
  readonly Counts: RegionCount[];
  readonly warnings: string[];
  /** The client sent back a job that is stopped in the local region alone, where it stays stopped. */
  readonly staysStopped?: boolean;
}

type Options = Partial<Pick<JobRegisterRequest, "PreserveCounts" | "Submission">>;

/**
 * Turns the job that a client sent into the job and counts to register in all its regions. Undefined unless the job is
 * a multiregion job.
 */
export async function multiregionSubmission(
  sent: Job,
  { PreserveCounts, Submission }: Options,
  call: WriteCall,
  here: Region,
): Promise<Submission | undefined> {
  if (!namesRegions(sent)) return undefined;
  const { view } = here;
  const given = { ...sent, Namespace: sent.Namespace || call.namespace };
  const entry = view.jobs.get(given.Namespace, given.ID);
  // A child job inherits its parent's multiregion block, but belongs to this region alone.
  if (given.ParentID !== "" && entry?.job.ParentID) return undefined;
  const version = entry && versionRead(entry, given);
  // The client sent back a job with one region's values applied, so recover the form in which it was submitted. An
  // ordinary job that just gained a multiregion block is in that form already.
  if (wasStored(given) && (entry === undefined || isRegionalJob(version ?? entry.job))) {
    const recovered = await recover(given, entry, version, call, here);
    const { source, warnings } = recovered;
    // An unedited `Stop` must not turn a stop in one region into a stop in all.
    const staysStopped = given.Stop && (version?.Stop ?? false) && !wasStoppedEverywhere(view, entry);
    const Job = { ...recovered.submitted, Stop: given.Stop && !staysStopped };
    const preserved = preservedCounts(view, entry, Job, PreserveCounts ? "all" : "unchanged", source);
    if (PreserveCounts) return { Job, Counts: preserved, warnings, staysStopped };
    const set = [...recovered.counts, ...(entry && version ? olderCounts(entry, version, Job, source.Job) : [])];
    return { Job, Counts: withSet(preserved, set), warnings, staysStopped };
  }
  // Nomad's web UI starts a stopped job by parsing its source again. Such a start must keep the regions' counts.
  const source = entry?.job.Stop ? entry.submissions.find(({ Version }) => Version === entry.job.Version) : undefined;
  const isStart = source !== undefined && source.Source !== "" && source.Source === Submission?.Source;
  if (!PreserveCounts && !isStart) return { Job: given, Counts: [], warnings: [] };
  const Counts = preservedCounts(view, entry, given, PreserveCounts ? "all" : "unchanged", undefined);
  return { Job: given, Counts, warnings: [] };
}

/**
 * The submission that reverts the job to `version` in all its regions. Each region keeps its current counts, except
 * where the job file of `version` declares a different count than the newest job file.
 */
export async function submissionOfVersion(
  entry: JobView,
  version: Job,
  call: WriteCall,
  here: Region,
): Promise<Submission> {
  const { submitted, source, warnings } = await recover(version, entry, version, call, here);
  const Job = { ...submitted, Stop: version.Stop };
  return { Job, Counts: preservedCounts(here.view, entry, Job, "unchanged", source), warnings };
}

export function wasStoppedEverywhere({ registrations }: StateView, entry: JobView | undefined): boolean {
  return stopsEverywhere(entry && registrations.get(entry.key)?.Write);
}

/**
 * The stored version that the client read. Undefined if the client read it in another region, or it is no longer kept.
 */
function versionRead({ job, versions }: JobView, { Region, CreateIndex, JobModifyIndex }: Job): Job | undefined {
  if (Region !== job.Region && regionsOf(job).includes(Region)) return undefined;
  return versions.find((it) => it.CreateIndex === CreateIndex && it.JobModifyIndex === JobModifyIndex);
}

async function recover(
  given: Job,
  entry: JobView | undefined,
  version: Job | undefined,
  call: WriteCall,
  here: Region,
): Promise<{ submitted: Job; source: Registration; counts: RegionCount[]; warnings: string[] }> {
  const { view, clock, config, jobLimits } = here;
  const warnings: string[] = [];
  const known = version ?? entry?.job ?? given;
  const region = regionsOf(known).includes(given.Region) ? given.Region : config.region;
  let source = entry && (version ? registrationOf(view, entry, version) : newestRegistration(view, entry.key));
  if (source === undefined) {
    const job = known === given ? { ...given, Region: region } : known;
    const { submitted, unknown } = inferSubmitted(job, await historiesElsewhere(job, call, here));
    if (unknown.length > 0) {
      const problem = `the job is region ${quote(region)}'s, and does not show what the others have for ${unknown.join(", ")}`;
      // The other regions' values could only be guessed. A job that is new to the local region, as with
      // `steppe import`, has no such values to lose, so only warn.
      if (entry !== undefined) throw new SteppeError("refused", `${problem}; run its job file instead`);
      warnings.push(`${problem}; run its job file to be sure`);
    }
    source = { ...OwedCopies.create(), Job: submitted };
  }
  const regional = regionalJob(source.Job, region) ?? here.globalWrites.here(source.Job);
  regional.NodePool ||= defaultPool(view, given.Namespace);
  await inSlices(canonicalizing(regional, jobLimits.defaults), clock);
  await inSlices(warningsOf(regional, jobLimits.neighbours), clock);
  const read = version && groupCounts(version);
  const { submitted, counts, regionalEdits } = recoverSubmitted(given, { submitted: source.Job, regional, read });
  if (counts.length > 0) await validate(given, here);
  if (regionalEdits.length > 0) {
    warnings.push(
      `these values are region ${quote(region)}'s own, and were set only there: ${regionalEdits.join(", ")}`,
    );
  }
  return { submitted, source, counts, warnings };
}

/**
 * Validates the job as the client sent it, because the group counts that the client edited move out of the job into
 * `Submission.Counts`, where the usual validation (`admitJob`) may not see them.
 */
async function validate(given: Job, { clock, jobLimits }: Region): Promise<void> {
  const job = structuredClone(given);
  await inSlices(canonicalizing(job, jobLimits.defaults), clock);
  const errors = await inSlices(validating(job, jobLimits.validation), clock);
  if (errors.length > 0) throw new SteppeError("refused", multiError(errors));
}

/** Reads the job's versions in its other regions with the caller's token, from a read replica if necessary. */
function historiesElsewhere(job: Job, call: WriteCall, { allRegions }: Region): Promise<Job[][]> {
  const history = async (Region: string) => {
    const { Namespace, ID: JobID } = job;
    const Query = QueryOptions.create({
      Region,
      Namespace,
      AuthToken: call.options?.AuthToken ?? "",
      AllowStale: true,
    });
    const request = JobVersionsRequest.create({ Query, JobID });
    return (await allRegions.services.jobs.versions(request, { signal: call.signal, timeoutMs: HISTORY_MS })).Versions;
  };
  const others = regionsOf(job).filter((name) => name !== job.Region);
  return Promise.all(others.map((name) => history(name).catch(() => [])));
}

/**
 * The counts to restore when a client reads an older version of the job and registers it again. As for any job, that
 * undoes the scaling done since that version, but only in the local region.
 */
function olderCounts({ job }: JobView, version: Job, submitted: Job, source: Job): RegionCount[] {
  const { Region } = job;
  const [current, read] = [groupCounts(job), groupCounts(version)];
  const declared = new Map(source.TaskGroups.map((it) => [it.Name, countIn(source, Region, it)]));
  return submitted.TaskGroups.flatMap((group) => {
    const Count = read.get(group.Name);
    const isEdited = countIn(submitted, Region, group) !== declared.get(group.Name);
    if (isEdited || Count === undefined || Count === current.get(group.Name)) return [];
    return { Region, Group: group.Name, Count, Since: undefined };
  });
}

/** One count for each region and group: its first entry in `set`, or else its entry in `preserved`. */
function withSet(preserved: readonly RegionCount[], set: readonly RegionCount[]): RegionCount[] {
  const all = [...preserved, ...set.toReversed()];
  return [...new Map(all.map((it) => [JSON.stringify([it.Region, it.Group]), it])).values()];
}
