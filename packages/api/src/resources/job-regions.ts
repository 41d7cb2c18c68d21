// The combined status of a multiregion job. The server that gets the request merges the status from each region.

import {
  gatherStatuses,
  joinStatuses,
  localStatuses,
  multiregionJobNames,
  nextHealthChange,
  readFromReplica,
  type StatusSources,
} from "@steppe/federation";
import { MILLISECOND } from "@steppe/model";
import { JobGetRequest, JobPartsResponse, type JobRegionsListResponse, type QueryOptions } from "@steppe/proto";
import { foundIn, hashedIndex, LIVENESS, type NodeLiveness } from "@steppe/server";
import { jobKey, type StateView } from "@steppe/state";
import { may } from "../access/rules.ts";
import type { ReadCall } from "../calls.ts";
import { READ_HEADERS } from "../http/meta.ts";
import { one, rows } from "../http/replies.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";

const PARTS = { name: "jobs.parts", requestType: JobGetRequest, responseType: JobPartsResponse };
const JOB_KEYS = ["job", "job-allocations", "job-evaluations", "job-deployments"] as const;
const JOB_TABLES = ["jobs", "allocations", "evaluations", "deployments"] as const;
/** Tables that a job's status depends on, but that have no per-job watch key. */
const SHARED_TABLES = ["failover", "queued-writes"] as const;
/** Node liveness for a read replica of another region, which gets no heartbeats and so goes by node status alone. */
const BY_NODE_STATUS: NodeLiveness = { isHeard: () => true, isSilent: () => false, heardAgoMs: () => 0 };

const headers = [...READ_HEADERS, "Steppe-Missing-Regions"];

export const jobRegions = {
  regions: {
    kind: "read",
    summary: "Read a multiregion job's status in each of its regions",
    access: may("read-job"),
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/job/{id}/regions",
      isSteppeOnly: true,
      headers,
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
    http: { route: "GET /v1/jobs/regions", isSteppeOnly: true, headers, reply: rows("Jobs", "JobRegions") },
    handle: (_, call, region) => readAll("", call, region),
  },

  parts: {
    kind: "read",
    summary: "Report this region's status of one or all multiregion jobs to another region",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: false,
    handle: ({ JobID }, call, region) => readLocal(JobID, call, region),
  },
} satisfies Partial<Methods<"jobs">>;

/** Queries each region with the caller's token. An empty `JobID` means all jobs. */
async function readAll(JobID: string, call: ReadCall, here: Region): Promise<JobRegionsListResponse> {
  const { config, readReplicas, callers, allRegions, isUnreachable } = here;
  const requestFor = (Region: string, query: QueryOptions) => ({ JobID, Query: { ...query, Region } });
  const callerAccess = async () =>
    config.acl.enabled ? (await callers.identify(call.query.AuthToken)).access : undefined;
  const sources: StatusSources = {
    ...allRegions,
    isUnreachable,
    ask(name, query, held) {
      const { jobs } = name === config.region ? allRegions.services : here.forward(name);
      return jobs.parts(requestFor(name, query), held);
    },
    async askReplica(region, query, held) {
      const request = requestFor(region, { ...query, AllowStale: true });
      const read = { region, method: PARTS, request, call: held };
      // Ignore failures, as when the caller's token is not global, which a read replica requires. The status is still
      // useful without the read replica.
      return await (readReplicas &&
        readFromReplica({ readReplicas, callerAccess }, read, query).catch(() => undefined));
    },
  };
  const { regions, Meta } = await gatherStatuses(sources, call.query, call);
  return { Jobs: joinStatuses(regions), Meta };
}

/**
 * Reads the local region's part of a job's status. Allocation health can change without a write, so the blocking
 * query's index is a hash of the response. An empty `ID` means all jobs.
 */
function readLocal(ID: string, call: ReadCall, region: Region | undefined): Promise<JobPartsResponse> {
  const { nodes = BY_NODE_STATUS, singletons } = region ?? {};
  const { namespace: Namespace } = call;
  const tables = ID === "" ? [...JOB_TABLES, ...SHARED_TABLES] : SHARED_TABLES;
  const keys = [
    ...(ID === "" ? [] : JOB_KEYS.map((kind) => ({ kind, id: jobKey(Namespace, ID) }))),
    ...tables.map((id) => ({ kind: "table", id }) as const),
    LIVENESS,
  ];
  return call.read(keys, (view) => {
    const now = call.clock.wallNs();
    const names = ID === "" ? multiregionJobNames(view).filter(call.isAsked("read-job")) : [{ Namespace, ID }];
    if (names.length > 1) call.heap?.check("list");
    const parts = localStatuses(view, names, { now, nodes }, singletons);
    const Parts = ID === "" ? parts.map((it) => ({ ...it, FailoverHistory: [], LeaseHistory: [] })) : parts;
    const value = { Parts, Draining: isDraining(view) };
    const allocations = names.flatMap((it) => [...(view.jobs.get(it.Namespace, it.ID)?.allocations ?? [])]);
    const healthValidMs = (nextHealthChange(view, allocations, { now, nodes }) - now) / MILLISECOND;
    const expiries = names.map((it) => singletons?.voter.expiresInMs(jobKey(it.Namespace, it.ID)) || Infinity);
    const validForMs = Math.ceil(expiries.reduce((soonest, ms) => Math.min(soonest, ms), healthValidMs));
    const found = foundIn(view, [...JOB_TABLES, ...SHARED_TABLES], value);
    // For the list of all jobs, hash the tables' index too, so that any change of those tables ends a blocking query.
    // The list is too costly to rebuild after every write only to find it unchanged.
    return { ...found, hashed: hashedIndex([value, ID === "" && found.index]), validForMs };
  });
}

/** Whether this region is draining. It keeps a record for each region, but sets `Draining` only in its own. */
function isDraining({ regions }: StateView): boolean {
  return [...regions.values()].some(({ Draining }) => Draining);
}
