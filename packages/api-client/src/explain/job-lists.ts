// Why each of many jobs of one region is not running, from four list calls however many they are, and a few more for placements.
import type { ApiClient } from "../calls/api-client.ts";
import { briefly } from "./briefly.ts";
import { whyUnscheduled } from "./diagnose.ts";
import { isVague, readObstacle, reworded } from "./placement.ts";
import type { Reason } from "./reason.ts";
import { currentAllocations, whyNotRunning } from "./why-not-running.ts";

/** A longer filter might not fit a proxy's limit on URLs, so the whole lists are read instead. */
const FILTER_MAX = 2_000;
/** The jobs that are read whole, for the names of their drivers and constraints. As many as a page of the UI lists. */
const JOBS_READ_MAX = 25;

interface JobName {
  readonly Namespace: string;
  readonly ID: string;
}

export interface ListedReasons {
  /** As `diagnose` gives them, but without what only nodes know: a check's present answer, and a task's last lines. */
  readonly reasons: readonly Reason[];
  /** The sum of the counts of the job's groups. */
  readonly count: number;
  /** The failed allocations that the job still wants. Its summary also counts those that were replaced. */
  readonly failed: number;
}

/** Leaves out the jobs that are gone, or that the token may not read. */
export async function diagnoseEach<J extends JobName>(
  api: ApiClient,
  jobs: readonly J[],
): Promise<Map<J, ListedReasons>> {
  const namespaces = new Set(jobs.map(({ Namespace }) => Namespace));
  if (namespaces.size === 0) return new Map();
  const scope = api.with({ namespace: namespaces.size === 1 ? [...namespaces].join() : "*" });
  const body = { Jobs: jobs.map(({ ID, Namespace }) => ({ ID, Namespace })), IncludeChildren: true };
  const [stubs, statuses, allocations, evaluations] = await Promise.all([
    scope.call("GET /v1/jobs", { query: { filter: filterFor("ID", jobs) } }),
    scope.call("POST /v1/jobs/statuses", { body }),
    scope.call("GET /v1/allocations", { query: { filter: filterFor("JobID", jobs) } }),
    scope.call("GET /v1/evaluations", { query: { filter: filterFor("JobID", jobs) } }),
  ]);
  const [stubOf, statusOf] = [byJob(stubs, "ID"), byJob(statuses, "ID")];
  const [allocationsOf, evaluationsOf] = [byJob(allocations, "JobID"), byJob(evaluations, "JobID")];
  const unscheduled = await whyUnscheduled(api, evaluations);
  const explained = jobs.flatMap((name): [J, ListedReasons][] => {
    const [[stub], [status]] = [stubOf(name), statusOf(name)];
    if (stub === undefined || status === undefined) return [];
    const { Version, GroupCountSum: count } = status;
    // No list has the count of each group, so their sum stands for it.
    const TaskGroups = Object.keys(stub.JobSummary?.Summary ?? {}).map((Name) => ({ Name, Count: count }));
    const job = { ...stub, Version, TaskGroups };
    const state = { job, allocations: allocationsOf(name), evaluations: evaluationsOf(name) };
    const failed = currentAllocations(state).filter(({ ClientStatus }) => ClientStatus === "failed").length;
    return [[name, { reasons: [...unscheduled(state.evaluations), ...whyNotRunning(state)], count, failed }]];
  });
  return new Map([...explained, ...(await withNames(api, explained))]);
}

/** Those of the jobs whose reasons of placement need more than a list has. */
async function withNames<J extends JobName>(
  api: ApiClient,
  all: readonly [J, ListedReasons][],
): Promise<[J, ListedReasons][]> {
  const vague = all.filter(([, { reasons }]) => reasons.some(isVague)).slice(0, JOBS_READ_MAX);
  if (vague.length === 0) return [];
  const why = await readObstacle(api);
  const named = vague.map(async ([name, listed]): Promise<[J, ListedReasons]> => {
    const job = await briefly(api, (it) => it.call("GET /v1/job/{id}", { id: name.ID, namespace: name.Namespace }));
    return [name, job === undefined ? listed : { ...listed, reasons: reworded(job, listed.reasons, why) }];
  });
  return await Promise.all(named);
}

function filterFor(field: string, jobs: readonly JobName[]): string {
  const filter = jobs.map(({ ID }) => `${field} == "${ID}"`).join(" or ");
  // Other characters would need escapes.
  return filter.length <= FILTER_MAX && jobs.every(({ ID }) => /^\w[\w ./-]*$/.test(ID)) ? filter : "";
}

function byJob<K extends string, T extends Record<K | "Namespace", string>>(
  rows: readonly T[],
  field: K,
): (job: JobName) => T[] {
  const groups = new Map<string, T[]>(rows.map((it) => [`${it.Namespace}/${it[field]}`, []]));
  for (const it of rows) groups.get(`${it.Namespace}/${it[field]}`)?.push(it);
  return ({ Namespace, ID }) => groups.get(`${Namespace}/${ID}`) ?? [];
}
