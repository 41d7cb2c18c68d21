// A job file on its way to the servers: parsed, planned in its place, and run as it was planned.
import { ApiError, isApiJson, type Job, ofJob, type ParsedJob, parse, unwrapJob } from "@steppe/api-client";
import { mapOf, type Pairs } from "../pairs.ts";
import type { Place } from "../place.ts";
import { type Plans, planEverywhere } from "./plan.ts";
import { api } from "./request.ts";

export interface JobFile {
  readonly source: string;
  /** As in a `-var-file`. */
  readonly variables: string;
  /** As after `-var`. */
  readonly flags: Pairs;
}

/** All that a plan depends on. */
export interface PlanRequest {
  readonly file: JobFile;
  /** Where the job goes unless its file says otherwise. */
  readonly place: Required<Place>;
  /** Groups that keep their present count, as long as the file still has the one that was written. */
  readonly kept: readonly ScaledGroup[];
}

export interface Planned extends Plans {
  readonly request: PlanRequest;
  readonly job: ParsedJob;
  readonly namespace: string;
}

export interface ScaledGroup {
  readonly job: string;
  readonly group: string;
  readonly written: number;
  readonly count: number;
}

/** JSON as the API has jobs is taken as it is; all else is for the server to read. */
export async function parseJob({ source, variables, flags }: JobFile, namespace: string): Promise<ParsedJob> {
  if (!isApiJson(source)) {
    const body = { JobHCL: source, Variables: variables, VariableFlags: mapOf(flags) };
    return await api.call("PUT /v1/jobs/parse", { namespace, body });
  }
  if (variables.trim() !== "" || Object.keys(mapOf(flags)).length > 0)
    throw new Error("The job is not in HCL, so it has no variables.");
  const job = unwrapJob(parse(source) as object) as ParsedJob;
  if (typeof job.ID === "string" && job.ID !== "") return job;
  throw new Error('The JSON has no job with an "ID". Expected {"ID": "web", …} or {"Job": {"ID": "web", …}}.');
}

/** `regions`: the names of all that are known. */
export async function planJob(request: PlanRequest, regions: readonly string[]): Promise<Planned> {
  const { file, place, kept } = request;
  const parsed = await parseJob(file, place.namespace);
  // To the servers, `global` is the region that is asked. Here that is the page's, whichever serves the UI.
  const Region = parsed.Region === "global" && !regions.includes("global") ? "" : parsed.Region;
  const { region = "", namespace = "" } = ofJob(api.with(place), { ...parsed, Region }).connection;
  const job = { ...parsed, Namespace: namespace, Region: parsed.Multiregion ? parsed.Region : region };
  const isSamePlace = region === place.region && namespace === place.namespace;
  for (const { group, count, written } of kept.filter((it) => isSamePlace && it.job === job.ID)) {
    job.TaskGroups &&= job.TaskGroups.map((it) =>
      it.Name === group && writtenCount(parsed, it, region) === written ? { ...it, Count: count } : it,
    );
  }
  return { request, job, namespace, ...(await planEverywhere(job, region)) };
}

/** Only on top of what was planned: somebody else may have changed the job since. */
export async function runPlanned({ request: { file }, job, region, namespace, plan }: Planned): Promise<void> {
  const { source: Source, variables: Variables, flags } = file;
  const Submission = { Source, Format: isApiJson(Source) ? "json" : "hcl2", Variables, VariableFlags: mapOf(flags) };
  const body = { Job: job, Submission, EnforceIndex: true, JobModifyIndex: plan.JobModifyIndex };
  await api.call("PUT /v1/jobs", { region, namespace, body }).catch((error: unknown) => {
    const hasChanged = error instanceof ApiError && error.message.includes("Enforcing job modify index");
    throw hasChanged ? new Error("Nothing was run: the job has changed since this plan. Plan it again.") : error;
  });
}

/** The groups whose count is no longer that of the job's file. */
export function scaledGroups(file: ParsedJob, job: Job): ScaledGroup[] {
  return (file.TaskGroups ?? []).flatMap((it) => {
    const written = writtenCount(file, it, job.Region);
    const count = job.TaskGroups?.find(({ Name }) => Name === it.Name)?.Count ?? written;
    // A standby region has a count of 0, whatever the file says.
    return count === written || (job.Multiregion && count === 0) ? [] : { job: job.ID, group: it.Name, written, count };
  });
}

function writtenCount(
  job: ParsedJob,
  { Count, Scaling }: NonNullable<ParsedJob["TaskGroups"]>[0],
  region: string,
): number {
  const regional = job.Multiregion?.Regions?.find(({ Name }) => Name === region);
  return Count === 0 && regional ? (regional.Count ?? 1) : (Count ?? Scaling?.Min ?? 1);
}
