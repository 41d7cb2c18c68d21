// Requests about jobs, and the deployments, evaluations and allocations that they cause.
import { once } from "node:events";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { GROUPS, groupsLabel, jobFile, pick, word } from "./inputs.ts";
import { custom, type Operation, type Request, route } from "./operation.ts";
import { countBytes } from "./site.ts";
import { newCanary, newJob, newRollout, parsed, register, type State, versioned } from "./state.ts";

const anyJob = ({ jobs }: State, n: number): Request => ({ id: pick(jobs, n) });
const anyEvaluation = ({ evaluations }: State, n: number): Request => ({ id: pick(evaluations, n) });
const web = (): Request => ({ id: "web" });
const query = (text: (state: State, n: number) => string) => (state: State, n: number) => ({ query: text(state, n) });
const idPrefix = (ids: readonly string[], n: number): string => pick(ids, n).slice(0, 8);

function ofSize(groups: number): Operation[] {
  const [size, id] = [groupsLabel(groups), versioned(groups)];
  const changed = async ({ site }: State, n: number) => ({ Job: await parsed(site, id, groups, 100 + n), Diff: true });
  const created = async ({ site }: State, n: number) => ({ Job: await parsed(site, site.newName(), groups, n) });
  const unread = async (state: State, _: number, versions = 1): Promise<Request> => {
    const id = await newJob(state, groups, versions);
    await state.site.rest();
    return { id };
  };
  return [
    route(`GET /v1/job/{id}, ${size}`, unread),
    route(`GET /v1/job/{id}/summary, ${size}`, unread),
    route(`GET /v1/job/{id}/versions, ${size}`, (state, n) => unread(state, n, 3)),
    route(`GET /v1/job/{id}/versions, with diffs, ${size}`, async (state, n) => ({
      ...(await unread(state, n, 3)),
      query: "diffs=true",
    })),
    route(`GET /v1/job/{id}/submission, ${size}`, (_, n) => ({ id, query: `version=${n % 5}` })),
    route(`GET /v1/job/{id}/scale, ${size}`, () => ({ id })),
    route(`PUT /v1/jobs/parse, ${size}`, (_, n) => ({ body: { JobHCL: jobFile(id, groups, n) } })),
    route(`PUT /v1/validate/job, ${size}`, async (state, n) => ({ body: await changed(state, n) })),
    route(`PUT /v1/job/{id}/plan, ${size}`, async (state, n) => ({ id, body: await changed(state, n) })),
    route(`PUT /v1/jobs, ${size}`, async (state, n) => ({ body: await created(state, n) })),
    route(`PUT /v1/job/{id}, an update, ${size}`, async (state, n) => {
      const job = await newJob(state, groups);
      return { id: job, body: { Job: await parsed(state.site, job, groups, n + 1) } };
    }),
    route(`PUT /v1/job/{id}/revert, ${size}`, async (state) => {
      const JobID = await newJob(state, groups, 2);
      return { id: JobID, body: { JobID, JobVersion: 0 } };
    }),
    route(`DELETE /v1/job/{id}, ${size}`, async (state, n) => ({
      id: await newJob(state, groups),
      query: `purge=${n % 2 === 1}`,
    })),
  ];
}

const LISTS: readonly Operation[] = [
  route("GET /v1/jobs", async ({ site }, n) => {
    // A write, so that no list is the one before.
    await register(site, mockTaskJob("changing", { count: 0, cpu: 20 + n }));
    await site.rest();
    return {};
  }),
  route(
    "GET /v1/jobs, a prefix",
    query(({ jobs }, n) => `prefix=${pick(jobs, n)}`),
  ),
  route(
    "GET /v1/jobs, a page",
    query(({ jobs }, n) => `per_page=20&next_token=default.${pick(jobs, n)}`),
  ),
  route(
    "GET /v1/jobs, a filter",
    query((_, n) => `filter=${encodeURIComponent(`Name contains "${word(n)}-${word(n + 1)}"`)}`),
  ),
  route(
    "GET /v1/jobs/statuses, a page",
    query((_, n) => `per_page=${20 + n}`),
  ),
  route("POST /v1/jobs/statuses", ({ jobs }, n) => ({ body: { Jobs: [{ ID: pick(jobs, n), Namespace: "default" }] } })),
  route(
    "GET /v1/evaluations",
    query((_, n) => `per_page=${1e6 + n}`),
  ),
  route(
    "GET /v1/evaluations, a page",
    query((_, n) => `per_page=${20 + n}&reverse=true`),
  ),
  route(
    "GET /v1/evaluations, a prefix",
    query(({ evaluations }, n) => `prefix=${idPrefix(evaluations, n)}`),
  ),
  route(
    "GET /v1/evaluations, of a job",
    query(({ jobs }, n) => `job=${pick(jobs, n)}`),
  ),
  route(
    "GET /v1/allocations",
    query((_, n) => `per_page=${1e6 + n}`),
  ),
  route(
    "GET /v1/allocations, a page",
    query((_, n) => `per_page=${20 + n}`),
  ),
  route(
    "GET /v1/allocations, a prefix",
    query(({ running }, n) => `prefix=${idPrefix(running, n)}`),
  ),
  route("PUT /v1/search", ({ jobs }, n) => ({ body: { Prefix: pick(jobs, n).slice(0, 3 + n), Context: "all" } })),
  route("PUT /v1/search, an ID", ({ running }, n) => ({ body: { Prefix: idPrefix(running, n), Context: "all" } })),
  route("PUT /v1/search/fuzzy", ({ jobs }, n) => ({ body: { Text: pick(jobs, n).slice(2, 5 + n), Context: "all" } })),
];

const READS: readonly Operation[] = [
  ...["allocations", "evaluations", "deployments", "deployment", "actions", "services", "trace"].map((it) =>
    route(`GET /v1/job/{id}/${it}`, (state, n) => (n % 2 ? web() : anyJob(state, n))),
  ),
  route("GET /v1/deployment/{id}", ({ deployment }) => ({ id: deployment })),
  route("GET /v1/deployment/allocations/{id}", ({ deployment }) => ({ id: deployment })),
  ...["", "/allocations", "/trace"].map((it) => route(`GET /v1/evaluation/{id}${it}`, anyEvaluation)),
  route("GET /v1/trace/{id}", async ({ site, jobs }, n) => ({
    id: (await site.row(`/v1/job/${pick(jobs, n)}/trace`)).TraceID,
  })),
  route("GET /v1/scaling/policy/{id}", async ({ site }) => ({ id: (await site.row("/v1/scaling/policies")).ID })),
  route("GET /v1/service/{id}", web),
];

const WRITES: readonly Operation[] = [
  route("PUT /v1/job/{id}/evaluate", ({ jobs }, n) => ({ id: pick(jobs, n), body: { JobID: pick(jobs, n) } })),
  route("PUT /v1/job/{id}/stable", ({ jobs }, n) => ({
    id: pick(jobs, n),
    body: { JobID: pick(jobs, n), JobVersion: 0, Stable: true },
  })),
  route("PUT /v1/job/{id}/periodic/force", () => ({ id: "yearly" })),
  route("PUT /v1/job/{id}/dispatch", () => ({ id: "report", body: { JobID: "report" } })),
  route("PUT /v1/job/{id}/dispatch/payload", (_, n) => ({ id: "report", body: Buffer.from(word(n)) })),
  route("PUT /v1/job/{id}/scale", async ({ site }) => {
    const id = site.newName();
    await register(site, mockTaskJob(id, { count: 0 }));
    return { id, body: { Target: { Group: "group" }, Count: 1 } };
  }),
  route("PUT /v1/job/{id}/tag", async (state) => ({
    id: `${await newJob(state)}/versions/good`,
    body: { Version: 0 },
  })),
  route("DELETE /v1/job/{id}/tag", async (state) => {
    const id = `${await newJob(state)}/versions/good`;
    await state.site.put(`/v1/job/${id}/tag`, { Version: 0 });
    return { id };
  }),
  route("PUT /v1/deployment/pause/{id}", async (state) => {
    const { deployment } = await newRollout(state);
    return { id: deployment, body: { DeploymentID: deployment, Pause: true } };
  }),
  route("PUT /v1/deployment/allocation-health/{id}", async (state) => {
    const { deployment, allocation } = await newRollout(state);
    return { id: deployment, body: { DeploymentID: deployment, HealthyAllocationIDs: [allocation] } };
  }),
  route("PUT /v1/deployment/promote/{id}", async (state) => {
    const { deployment } = await newCanary(state);
    return { id: deployment, body: { DeploymentID: deployment, All: true } };
  }),
  route("PUT /v1/deployment/fail/{id}", async (state) => ({ id: (await newRollout(state)).deployment })),
  route("PUT /v1/allocation/{id}/stop", async (state) => ({ id: (await newRollout(state)).allocation })),
  custom("GET /v1/job/{id}, a blocking query, from the write", async (state, n) => {
    const { site } = state;
    const id = await newJob(state);
    const [Job, { ModifyIndex }] = [await parsed(site, id, 1, n + 1), await site.get(`/v1/job/${id}`)];
    await site.rest();
    const waiting = site.open("GET", `/v1/job/${id}?index=${ModifyIndex}`).then(countBytes);
    return async () => (await Promise.all([waiting, register(site, Job)]))[0];
  }),
  custom("GET /v1/event/stream, from the write", async ({ site }) => {
    const id = site.newName();
    const Job = mockTaskJob(id, { count: 0 });
    return async () => {
      const { JobModifyIndex } = await register(site, Job);
      const stream = await site.open("GET", `/v1/event/stream?topic=Job:${id}&index=${JobModifyIndex}`);
      let text = "";
      while (!text.includes(id)) text += (await once(stream, "data"))[0];
      stream.destroy();
      return text.length;
    };
  }),
];

export const JOB_READS: readonly Operation[] = [...READS, ...LISTS];
export const JOB_CHANGES: readonly Operation[] = [...GROUPS.flatMap(ofSize), ...WRITES];
