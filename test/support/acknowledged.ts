// Registers jobs, and checks that every server still has the acknowledged ones. For tests that destroy NATS's data.
import { join } from "node:path";
import { Cluster, type ClusterProcess, type Region } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "./api.ts";
import { mockTaskJob } from "./jobs.ts";

/** Starts a worker, and three servers that must agree before they rebuild the log. */
export async function startRegion(natsNodes: 1 | 3): Promise<Cluster> {
  const config = ({ role }: { readonly role: string }) =>
    role === "server" ? { server: { bootstrap_expect: 3 } } : {};
  return await Cluster.start({ regions: ["us"], servers: 3, workers: 1, clients: 0, natsNodes, config });
}

/** Registers jobs through the servers in turn. Resolves with the highest index in the responses. */
export async function register(servers: readonly ClusterProcess[], ids: readonly string[]): Promise<number> {
  let index = 0;
  for (const [n, id] of ids.entries()) {
    const server = servers[n % servers.length];
    const headers = { "Idempotency-Key": `register-${id}` };
    const body = await eventually(`${id} is registered`, async () => {
      const answer = await call("PUT", `${server?.http}/v1/job/${id}`, { Job: mockTaskJob(id) }, { headers });
      if (answer.status !== 200) throw new Error(`${answer.status} ${String(answer.body)}`);
      return answer.body;
    });
    index = Math.max(index, body.JobModifyIndex);
  }
  return index;
}

export const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, n) => `${prefix}-${n}`);

/** Every server has exactly these jobs, and its index is past `index`. */
export async function expectJobs(
  servers: readonly ClusterProcess[],
  ids: readonly string[],
  index: number,
): Promise<void> {
  for (const server of servers) {
    const jobs = await eventually(`${server.name} serves`, async () => {
      const answer = await call<Json[]>("GET", `${server.http}/v1/jobs?consistent`);
      if (answer.status !== 200) throw new Error(`${answer.status} ${String(answer.body)}`);
      return answer;
    });
    expect(jobs.body.map(({ ID }) => ID).sort()).toEqual([...ids].sort());
    expect(jobs.index).toBeGreaterThanOrEqual(index);
  }
}

export async function killNats({ nats }: Region): Promise<void> {
  await Promise.all(nats.map((node) => node.kill()));
}

export async function startNats({ nats }: Region): Promise<void> {
  await Promise.all(nats.map((node) => node.start()));
}

/** Where a NATS node keeps its streams. */
export function storeOf(cluster: Cluster, { id }: ClusterProcess): string {
  return join(cluster.folder, id, "data");
}

export async function evaluated({ servers }: Region, jobId: string): Promise<void> {
  await eventually(`a worker decides on ${jobId}`, async () => {
    const { body } = await call<Json[]>("GET", `${servers[0]?.http}/v1/job/${jobId}/evaluations`);
    if (!body.some(({ Status }) => Status === "complete")) throw new Error(JSON.stringify(body));
  });
}
