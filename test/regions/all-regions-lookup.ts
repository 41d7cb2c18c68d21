// Instances of the service "peer", and a task whose template lists those of all regions.
import type { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

export function ask(cluster: Cluster, region: string, path: string, body?: object, token = cluster.token ?? "") {
  const url = `${cluster.region(region).http}/v1/${path}`;
  return call(body ? "PUT" : "GET", url, body, { headers: { "X-Nomad-Token": token } });
}

export async function register(cluster: Cluster, region: string, Job: object): Promise<void> {
  expect((await ask(cluster, region, "jobs", { Job })).status).toBe(200);
}

export function peer(tag: string): object {
  return mockTaskJob(tag, { group: { Services: [{ Name: "peer", Provider: "nomad", Tags: [tag] }] } });
}

/** Returns once each server of us has the instance in its read replica. */
export async function startPeerInEu(cluster: Cluster): Promise<void> {
  await register(cluster, "eu", peer("a"));
  const headers = { "X-Nomad-Token": cluster.token ?? "" };
  for (const { http } of cluster.region("us").servers) {
    const copied = () => call("GET", `${http}/v1/service/peer?region=eu&max_stale=1m`, undefined, { headers });
    await eventually(async () =>
      expect(await copied()).toMatchObject({ body: [{}], headers: { "steppe-copied-regions": "eu" } }),
    );
  }
}

/** Starts a task in us that restarts at once when its list of peers changes. Returns a function that reads its state. */
export async function startReader(cluster: Cluster) {
  const job: Json = mockTaskJob("reader", { driver: "raw_exec", config: { command: "/bin/sleep", args: ["3600"] } });
  const EmbeddedTmpl = '{{ range nomadService "peer|all" }}{{ .Region }}:{{ index .Tags 0 }} {{ end }}';
  const template = { EmbeddedTmpl, DestPath: "local/out", Splay: 1, Wait: { Min: 1e6, Max: 1e7 } };
  job.TaskGroups[0].Tasks[0].Templates = [template];
  await register(cluster, "us", job);
  return async () => {
    const [allocation] = (await ask(cluster, "us", "job/reader/allocations")).body;
    const { text } = await ask(cluster, "us", `client/fs/cat/${allocation?.ID}?path=task/local/out`);
    const { State, Restarts } = allocation?.TaskStates?.task ?? {};
    return `${text}${State}, ${Restarts} restarts`;
  };
}
