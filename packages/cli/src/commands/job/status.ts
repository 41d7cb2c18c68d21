import {
  type AllocListStub,
  type Deployment,
  diagnoseJob,
  type Evaluation,
  type Job,
  type JobListStub,
  type JobRegions,
  type JobSummary,
  type Reason,
  whyNotRunning,
} from "@steppe/api-client";
import { type Api, apiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { regionsOfJob } from "../../api/job-regions.ts";
import { healthSources, reasonsByRegion } from "../../api/job-states.ts";
import { NotFoundError } from "../../api/not-found.ts";
import { regionAsked, schedulingWarnings } from "../../api/region-hints.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { allocationTable } from "../../output/allocations.ts";
import { deployedGroups, deploymentFacts } from "../../output/deployment.ts";
import { FORMAT_FLAGS, newestFirst, printFormatted } from "../../output/formatted.ts";
import { overallHealth, regionsTable, regionsWithHealth } from "../../output/job-regions.ts";
import { jobStatus, jobTable } from "../../output/jobs.ts";
import { failuresByGroup } from "../../output/placement.ts";
import { facts, print, printSection, shortId, tableOf } from "../../output/print.ts";
import { printProblems, printReasons } from "../../output/reasons.ts";
import { singletonDetails } from "../../output/singleton.ts";
import { formatTime } from "../../output/time.ts";
import { printDeployments } from "../deployment.ts";

const STATUS_FLAGS = {
  short: flag.switch("Show only the job's basic information."),
  evals: flag.switch("Also list the job's evaluations."),
  "all-allocs": flag.switch("Include allocations of an earlier job with the same ID."),
  verbose: flag.switch("Show full IDs and timestamps."),
  ...FORMAT_FLAGS,
};

type StatusFlags = Flags<typeof STATUS_FLAGS>;

export const status = apiCommand({
  usage: "job status [options] [JOB]",
  description: `Lists jobs with their health, or shows the status of one job. If the region cannot schedule,
  allocations cannot be placed, or a task fails or cannot start, the reason is shown first. A multiregion job is shown
  with all of its regions. With -region '*', lists the jobs of all regions.`,
  flags: STATUS_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) return await list(api, flags);
    try {
      return await show(api, name, flags);
    } catch (error) {
      if (!(error instanceof NotFoundError)) throw error;
      // The job may be in an unreachable region, or be a multiregion job that the queried region does not have.
      if (api.connection.region === "*") return await show(api.with({ stale: true }), name, flags);
      const regions = isForPeople(flags) ? await regionsOfJob(api, name) : undefined;
      if (regions === undefined) throw error;
      if (!flags.short) printReasons(await reasonsByRegion(api, regions));
      print(`Job "${name}" is not in this region`);
      if (regions.Singleton) printSection("Singleton", singletonDetails(regions.Singleton));
      printSection("Regions", regionsWithHealth(regions));
      return 0;
    }
  },
});

const isForPeople = ({ json, t }: StatusFlags): boolean => !json && !t;

const DETAILS = {
  Summary: "JobSummary",
  Allocations: "AllocListStub",
  LatestDeployment: "Deployment",
  Evaluations: "Evaluation",
  JobSummary: "JobSummary",
  Meta: "map",
};

async function show(api: Api, name: string, flags: StatusFlags): Promise<number> {
  const { ID, Namespace, Region = api.connection.region } = await findJob(api, name);
  const target = api.with({ namespace: Namespace, region: Region });
  const details = await all(target, ID, flags["all-allocs"]);
  const { job, Summary, LatestDeployment } = details;
  const [Allocations, Evaluations] = [newestFirst(details.Allocations), newestFirst(details.Evaluations)];
  if (await printFormatted(flags, [{ Summary, Allocations, LatestDeployment, Evaluations }], DETAILS)) return 0;
  const regions = job.Multiregion ? await regionsOfJob(target, ID) : undefined;
  const state = { job, allocations: Allocations, evaluations: Evaluations };
  const unplaced = whyNotRunning(state).filter((it) => it.metric !== undefined);
  const reachable = (regions?.Regions ?? []).flatMap((it) => (it.Contact === "reachable" ? it.Region : []));
  // Scripts parse the output of -short, so it shows only placement failures, not the other reasons.
  const [warnings, reasons] = await Promise.all([
    schedulingWarnings(target, [undefined, ...reachable]),
    flags.short ? unplaced : regions ? reasonsByRegion(target, regions) : diagnoseJob(target, state),
  ]);
  printProblems(warnings, flags.short ? process.stderr : process.stdout);
  // A warning is shown whether or not this job waits, and is not repeated as its reason.
  printReasons(reasons.filter(({ kind }) => kind !== "unscheduled" || warnings.length === 0));
  describe(details, regions, unplaced, flags);
  if (!flags.short && (job.Periodic != null || job.ParameterizedJob != null)) await printChildren(target, job);
  return 0;
}

async function list(api: Api, flags: StatusFlags): Promise<number> {
  const reply = await api.reply("GET /v1/jobs", { query: { meta: flags.t !== undefined } });
  if (await printFormatted(flags, () => withDetails(api, reply.body), DETAILS)) return 0;
  // If a region did not respond, use its read replica even without -stale, because the table marks those rows.
  const { body: jobs, copied } = reply.missing.length === 0 ? reply : await api.reply("GET /v1/jobs", { stale: true });
  const regions = jobs.flatMap(({ Region }) => (Region === undefined || copied.includes(Region) ? [] : Region));
  const [sources, warnings] = await Promise.all([
    healthSources(api, jobs, copied),
    schedulingWarnings(api, [undefined, ...regions]),
  ]);
  printProblems(warnings, process.stderr);
  print(jobs.length === 0 ? "No running jobs" : jobTable(jobs, api.connection, sources));
  const asked = jobs.length === 0 ? await regionAsked(api) : undefined;
  if (asked !== undefined)
    process.stderr.write(`That is in region "${asked}". To list all regions, add -region '*'.\n`);
  return 0;
}

type OfRegion<T> = T & { readonly Region?: string };

/** Adds the details that `job status -json JOB` shows to every job, with three requests for the whole list. */
async function withDetails(api: Api, jobs: readonly OfRegion<JobListStub>[]): Promise<object[]> {
  const [allocations, deployments, evaluations] = await Promise.all([
    api.call("GET /v1/allocations"),
    api.call("GET /v1/deployments"),
    api.call("GET /v1/evaluations"),
  ]);
  const keyOf = (it: OfRegion<{ readonly Namespace: string }>, job: string) =>
    JSON.stringify([it.Region, it.Namespace, job]);
  const byJob = <T extends OfRegion<{ readonly Namespace: string; readonly JobID: string }>>(items: readonly T[]) =>
    Map.groupBy(items, (it) => keyOf(it, it.JobID));
  const [Allocations, Deployments, Evaluations] = [byJob(allocations), byJob(deployments), byJob(evaluations)];
  return jobs.map((job) => {
    const key = keyOf(job, job.ID);
    return {
      ...job,
      Summary: job.JobSummary,
      Allocations: newestFirst(Allocations.get(key) ?? []),
      LatestDeployment: newestFirst(Deployments.get(key) ?? [])[0] ?? null,
      Evaluations: newestFirst(Evaluations.get(key) ?? []),
    };
  });
}

interface JobDetails {
  readonly job: Job;
  readonly Summary: JobSummary;
  readonly Allocations: readonly AllocListStub[];
  readonly LatestDeployment: Deployment | null;
  readonly Evaluations: readonly Evaluation[];
}

async function all(api: Api, id: string, allAllocations: boolean): Promise<JobDetails> {
  const [job, Summary, Allocations, LatestDeployment, Evaluations] = await Promise.all([
    api.call("GET /v1/job/{id}", { id }),
    api.call("GET /v1/job/{id}/summary", { id }),
    api.call("GET /v1/job/{id}/allocations", { id, query: { all: allAllocations } }),
    api.call("GET /v1/job/{id}/deployment", { id }),
    api.call("GET /v1/job/{id}/evaluations", { id }),
  ]);
  return { job, Summary, Allocations, LatestDeployment, Evaluations };
}

function describe(
  { job, Summary, Allocations, LatestDeployment, Evaluations }: JobDetails,
  regions: JobRegions | undefined,
  unplaced: readonly Reason[],
  flags: StatusFlags,
): void {
  print(
    facts([
      ["ID", job.ID],
      ["Name", job.Name],
      ["Submit Date", formatTime(job.SubmitTime)],
      ["Type", job.Type],
      ["Priority", job.Priority],
      ["Datacenters", (job.Datacenters ?? []).join(",")],
      ["Namespace", job.Namespace],
      ["Node Pool", job.NodePool],
      ["Status", jobStatus(job)],
      ...(regions ? [["Health", overallHealth(regions)] as const] : []),
      ["Periodic", job.Periodic != null],
      ["Parameterized", job.ParameterizedJob != null],
    ]),
  );
  if (flags.short) return;
  if (regions?.Singleton) printSection("Singleton", singletonDetails(regions.Singleton));
  if (regions) printSection("Regions", regionsTable(regions));
  printSummary(job, Summary);
  if (flags.evals || flags.verbose) {
    const evaluations = tableOf(Evaluations, [
      ["ID", (it) => shortId(it.ID, flags.verbose)],
      ["Priority", (it) => it.Priority],
      ["Triggered By", (it) => it.TriggeredBy],
      ["Status", (it) => it.Status],
      ["Placement Failures", (it) => Object.keys(it.FailedTGAllocs ?? {}).length > 0],
    ]);
    printSection("Evaluations", evaluations);
  }
  if (unplaced.length > 0) {
    const FailedTGAllocs = Object.fromEntries(
      unplaced.flatMap(({ group, metric }) => (metric ? [[group, metric]] : [])),
    );
    printSection("Placement Failure", failuresByGroup({ FailedTGAllocs }).join("\n"));
  }
  if (LatestDeployment !== null) {
    const { ID, Status, StatusDescription } = LatestDeployment;
    const about = facts([
      ["ID", shortId(ID, flags.verbose)],
      ["Status", Status],
      ["Description", StatusDescription],
    ]);
    printSection("Latest Deployment", about);
    printSection("Deployed", deployedGroups(LatestDeployment));
  }
  if (job.Periodic == null && job.ParameterizedJob == null) {
    printSection("Allocations", allocationTable(Allocations, flags.verbose));
  }
}

/** Lists the jobs that a periodic or parameterized job has launched. */
async function printChildren(api: Api, job: Job): Promise<void> {
  const kind = job.Periodic == null ? "dispatch" : "periodic";
  const jobs = await api.call("GET /v1/jobs", { query: { prefix: `${job.ID}/${kind}-` } });
  const launched = tableOf(jobs, [
    ["ID", (it) => it.ID],
    ["Status", (it) => jobStatus(it)],
  ]);
  const title = job.Periodic == null ? "Dispatched Jobs" : "Previously Launched Jobs";
  if (jobs.length > 0) printSection(title, launched);
}

function printSummary(job: Job, { Summary, Children }: JobSummary): void {
  if (job.Periodic != null || job.ParameterizedJob != null) {
    const children = tableOf(Children === undefined || Children === null ? [] : [Children], [
      ["Pending", (it) => it.Pending],
      ["Running", (it) => it.Running],
      ["Dead", (it) => it.Dead],
    ]);
    printSection(job.Periodic == null ? "Parameterized Job Summary" : "Children Job Summary", children);
    return;
  }
  const groups = Object.entries(Summary ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const summary = tableOf(groups, [
    ["Task Group", ([name]) => name],
    ["Queued", ([, it]) => it.Queued],
    ["Starting", ([, it]) => it.Starting],
    ["Running", ([, it]) => it.Running],
    ["Failed", ([, it]) => it.Failed],
    ["Complete", ([, it]) => it.Complete],
    ["Lost", ([, it]) => it.Lost],
    ["Unknown", ([, it]) => it.Unknown],
  ]);
  printSection("Summary", summary);
}

export const allocs = apiCommand({
  usage: "job allocs [options] JOB",
  description: "Lists a job's allocations.",
  flags: {
    all: flag.switch("Include those of an earlier job with the same ID."),
    verbose: flag.switch("Show full IDs and timestamps."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    const allocations = await api.call("GET /v1/job/{id}/allocations", {
      id: ID,
      namespace: Namespace,
      query: { all: flags.all },
    });
    if (!(await printFormatted(flags, newestFirst(allocations), "AllocListStub")))
      print(allocationTable(allocations, flags.verbose));
    return 0;
  },
});

export const deployments = apiCommand({
  usage: "job deployments [options] JOB",
  description: "Lists a job's deployments, newest first.",
  flags: {
    latest: flag.switch("Show only the latest deployment, with its task groups."),
    all: flag.switch("Include those of an earlier job with the same ID."),
    verbose: flag.switch("Show full IDs."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("JOB is required");
    const { ID, Namespace } = await findJob(api, name);
    const target = api.with({ namespace: Namespace });
    if (!flags.latest) {
      const found = await target.call("GET /v1/job/{id}/deployments", { id: ID, query: { all: flags.all } });
      return await printDeployments(target, newestFirst(found), flags);
    }
    const latest = await target.call("GET /v1/job/{id}/deployment", { id: ID });
    if (await printFormatted(flags, latest, "Deployment")) return 0;
    if (latest === null) throw new Error(`job "${ID}" has no deployment`);
    print(facts(deploymentFacts(latest, flags.verbose)));
    printSection("Deployed", deployedGroups(latest));
    return 0;
  },
});
