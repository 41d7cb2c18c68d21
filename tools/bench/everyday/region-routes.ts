// Requests that need several regions, in a local cluster of us, eu and ap.
import type { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { jobName } from "./inputs.ts";
import { type Operation, route } from "./operation.ts";
import type { Api } from "./site.ts";
import { register } from "./state.ts";

export interface Regions {
  /** The server of us. */
  readonly site: Api;
  readonly cluster: Cluster;
}

const Update = { MinHealthyTime: 1e8 };
const multiregion = (...names: string[]) => ({ Multiregion: { Regions: names.map((Name) => ({ Name })) } });

async function queuedWrite({ site, cluster }: Regions, n: number): Promise<{ id: string }> {
  if (cluster.region("ap").runningServers.length > 0) await cluster.kill("ap");
  await site.row("/v1/operator/regions", (it) => !it.Reachable);
  const Job = mockTaskJob(`later-${n}`, { count: 0 });
  return { id: (await site.put("/v1/jobs?region=ap&queue=10m", { Job })).QueuedWriteID };
}

export const REGION_ROUTES: readonly Operation<Regions>[] = [
  route("GET /v1/job/{id}, of another region", (_, n) => ({ id: jobName(n % 10), query: "region=eu" })),
  route("GET /v1/job/{id}, from a read replica", (_, n) => ({ id: jobName(n % 10), query: "region=eu&stale" })),
  route("GET /v1/jobs, a page of all regions", (_, n) => ({ query: `region=*&per_page=${20 + n}` })),
  route("PUT /v1/jobs, for another region", (_, n) => ({
    query: "region=eu",
    body: { Job: mockTaskJob(`far-${n}`, { count: 0 }) },
  })),
  route("PUT /v1/jobs, a job of three regions", (_, n) => ({
    body: { Job: mockTaskJob(`everywhere-${n}`, { count: 0, job: multiregion("us", "eu", "ap") }) },
  })),
  route("GET /v1/job/{id}/regions", (_, n) => ({ id: `everywhere-${n % 3}` })),
  route("PUT /v1/operator/region/{id}/drain", async ({ site }) => {
    await site.put("/v1/operator/region/eu/undrain");
    return { id: "eu" };
  }),
  route("PUT /v1/operator/region/{id}/undrain", async ({ site }) => {
    await site.put("/v1/operator/region/eu/drain");
    return { id: "eu" };
  }),
  route("PUT /v1/deployment/unblock/{id}", async ({ site }, n) => {
    // In eu the job finds no room, so the deployment of us waits.
    const Regions = [{ Name: "us" }, { Name: "eu", Datacenters: ["none"] }];
    await register(site, mockTaskJob(`stuck-${n}`, { group: { Update }, job: { Multiregion: { Regions } } }));
    const { ID } = await site.row(`/v1/job/stuck-${n}/deployments`, (it) => it.Status === "blocked");
    return { id: ID, body: { DeploymentID: ID } };
  }),
  route("PUT /v1/job/{id}/handover", async ({ site }, n) => {
    const [id, job] = [`only-${n}`, { ...multiregion("us", "eu", "ap"), Meta: { steppe_singleton: "true" } }];
    await eventually(() => register(site, mockTaskJob(id, { group: { Update }, job })));
    await site.row(`/v1/job/${id}/allocations`, (it) => it.ClientStatus === "running");
    return { id, body: { To: "eu" } };
  }),
  route("GET /v1/queued-write/{id}", queuedWrite),
  route("DELETE /v1/queued-write/{id}", queuedWrite),
  route("PUT /v1/operator/region/{id}/fail", () => ({ id: "ap" }), 1),
];
