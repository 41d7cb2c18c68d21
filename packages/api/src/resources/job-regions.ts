// One view of a multiregion job: the server that is asked joins a part from each region.

import { gatherParts, jobParts, jobsWithParts, joinParts, type PartSources, readFromReplica } from "@steppe/federation";
import { JobGetRequest, JobPartsResponse, type JobRegionsListResponse, type QueryOptions } from "@steppe/proto";
import { foundIn } from "@steppe/server";
import { jobKey, type StateView } from "@steppe/state";
import { may } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import { one, rows } from "../http/replies.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";

const PARTS = { name: "jobs.parts", requestType: JobGetRequest, responseType: JobPartsResponse };
/** What a part depends on, beside what has a watch key for each job. */
const SHARED_TABLES = ["failover", "queued-writes"] as const;

export const jobRegions = {
  regions: {
    kind: "read",
    summary: "Read a multiregion job's status in each of its regions",
    access: may("read-job"),
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/job/{id}/regions",
      id: "JobID",
      reply: one("Job", "multiregion job not found", "JobRegions"),
    },
    async handle({ JobID }, call, region) {
      const { Jobs, Meta } = await readAll(JobID, call, region);
      return { Job: Jobs.find(({ ID }) => ID === JobID), Meta };
    },
  },

  listRegions: {
    kind: "read",
    summary: "List the multiregion jobs of all regions, with their status in each",
    access: may("read-job"),
    merged: false,
    fromReplica: false,
    http: { route: "GET /v1/jobs/regions", reply: rows("Jobs", "JobRegions") },
    handle: (_, call, region) => readAll("", call, region),
  },

  parts: {
    kind: "read",
    summary: "Report this region's status of one or all multiregion jobs to another region",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: false,
    handle: ({ JobID }, call) => (JobID === "" ? partsOfAll(call) : partOf(JobID, call)),
  },
} satisfies Partial<Methods<"jobs">>;

/** Each region is asked with the caller's token. An empty `JobID` means all jobs. */
async function readAll(JobID: string, call: ReadCall, here: Region): Promise<JobRegionsListResponse> {
  const { config, readReplicas, callers, allRegions, isDark } = here;
  const requestFor = (Region: string, query: QueryOptions) => ({ JobID, Query: { ...query, Region } });
  const callerAccess = async () =>
    config.acl.enabled ? (await callers.identify(call.query.AuthToken)).access : undefined;
  const sources: PartSources = {
    regions: allRegions,
    isDark,
    ask(name, query, held) {
      const { jobs } = name === config.region ? allRegions.services : here.forward(name);
      return jobs.parts(requestFor(name, query), held);
    },
    async askCopy(region, query, held) {
      const request = requestFor(region, { ...query, AllowStale: true });
      const read = { region, method: PARTS, request, call: held };
      // The view is still of use without the copy, as it is for a local token.
      return await (readReplicas &&
        readFromReplica({ readReplicas, callerAccess }, read, query).catch(() => undefined));
    },
  };
  const { parts, Meta } = await gatherParts(sources, call.query, call);
  return { Jobs: joinParts(parts), Meta };
}

function partsOfAll(call: ReadCall): Promise<JobPartsResponse> {
  return call.readTables(["jobs", "allocations", "evaluations", "deployments", ...SHARED_TABLES], (view) => ({
    Parts: jobParts(view, jobsWithParts(view).filter(call.isAsked("read-job"))),
    Draining: isDraining(view),
  }));
}

function partOf(ID: string, call: ReadCall): Promise<JobPartsResponse> {
  const { namespace: Namespace } = call;
  const kinds = ["job", "job-allocations", "job-evaluations", "job-deployments"] as const;
  const keys = [
    ...kinds.map((kind) => ({ kind, id: jobKey(Namespace, ID) })),
    ...SHARED_TABLES.map((id) => ({ kind: "table", id }) as const),
  ];
  return call.read(keys, (view) => {
    const entry = view.jobs.get(Namespace, ID);
    const value = { Parts: jobParts(view, [{ Namespace, ID }]), Draining: isDraining(view) };
    const index = Math.max(
      foundIn(view, SHARED_TABLES, value).index,
      entry?.job.ModifyIndex ?? view.indexes.deletedAt("jobs"),
      entry?.allocationsIndex ?? 0,
      view.evaluations.ofJob(Namespace, ID)?.index ?? 0,
      view.deployments.ofJob(Namespace, ID)?.index ?? 0,
    );
    return { changedAt: index, index, value };
  });
}

/** Only a region's record of itself says so. */
function isDraining({ regions }: StateView): boolean {
  return [...regions.values()].some(({ Draining }) => Draining);
}
