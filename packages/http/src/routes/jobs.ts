import { boolParam, readOptions, requiredBody } from "@steppe/api";
import { fromJson } from "@steppe/model";
import { type JobStatusesAlloc, type JobStatusesJob, JobStatusesRequest } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, put } from "../resource.ts";
import { register } from "./register.ts";

export const jobsResource = fixed("/v1/jobs", {
  GET: async (exchange) => {
    const Query = readOptions(exchange);
    const wantsMeta = boolParam(exchange.params, "meta");
    const { Jobs, Meta } = await exchange.services(Query).jobs.list({ Query, Meta: wantsMeta }, exchange);
    exchange.meta(Meta);
    return exchange.list("JobListStub", Jobs);
  },
  ...put((exchange) => register(exchange, "")),
});

/** Jobs as a dashboard shows them: all of a namespace, or with POST those that a body names. */
export const jobStatusesResource = fixed("/v1/jobs/statuses", {
  GET: (exchange) => answer(exchange, JobStatusesRequest.create()),
  POST: async (exchange) => {
    const fields = await requiredBody(exchange);
    return answer(exchange, fromJson<JobStatusesRequest>("JobStatusesRequest", fields));
  },
});

async function answer(exchange: HttpExchange, request: JobStatusesRequest): Promise<void> {
  const Query = readOptions(exchange);
  const IncludeChildren = boolParam(exchange.params, "include_children") || request.IncludeChildren;
  const { jobs } = exchange.services(Query);
  const { Jobs, Meta } = await jobs.statuses({ ...request, Query, IncludeChildren }, exchange);
  exchange.meta(Meta);
  return exchange.listOf(Jobs, (some) => JSON.stringify(some.map(statusJson)));
}

/** A job that launches others has a list of their statuses, even when it is empty, and no allocations. */
function statusJson({ HasChildren, ChildStatuses, Allocs, LatestDeployment, ...job }: JobStatusesJob): object {
  return {
    ...job,
    Allocs: Allocs.length === 0 ? null : Allocs.map(allocJson),
    ChildStatuses: HasChildren ? ChildStatuses : null,
    LatestDeployment: LatestDeployment ?? null,
  };
}

function allocJson({ Canary, Healthy, ...allocation }: JobStatusesAlloc): object {
  return { ...allocation, DeploymentStatus: { Canary, Healthy: Healthy ?? null } };
}
