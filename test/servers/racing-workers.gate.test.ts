// Promise 3: however many workers race, no node is over-committed and no allocation name is placed twice.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { numbered } from "../support/acknowledged.ts";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { simulateNodes } from "../support/simulate-nodes.ts";

const NODES = 10;
const ALLOCATIONS_PER_NODE = 4;
/** These jobs request five times the nodes' capacity. */
const JOBS = 100;

test("workers that race for the same free capacity fill each node exactly", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, workers: 3, clients: 0 });
  const region = cluster.region("us");
  await simulateNodes(cluster, region, NODES, ["-cpu", String(ALLOCATIONS_PER_NODE * 1000)]);
  const api = async (method: string, path: string, body?: unknown): Promise<Json> => {
    const answer = await call(method, `${region.servers[0]?.http}/v1/${path}`, body);
    expect(answer.status, answer.text).toBe(200);
    return answer.body;
  };
  const wanted = async () => (await api("GET", "allocations")).filter((it: Json) => it.DesiredStatus === "run");
  const pauseBroker = (PauseEvalBroker: boolean) => api("PUT", "operator/scheduler/configuration", { PauseEvalBroker });
  const hasRaced = async () => JSON.stringify(await api("GET", "metrics")).includes("plan.node_rejected");

  // Whether two plans collide is up to the operating system, so the rounds go on until the plan check rejects a node.
  for (let round = 1; !(await hasRaced()); round++) {
    const ids = numbered(`round-${round}`, JOBS);
    // All evaluations wait, and then go to the workers at once.
    await pauseBroker(true);
    await Promise.all(ids.map((id) => api("PUT", "jobs", { Job: mockTaskJob(id, { count: 2, cpu: 1000 }) })));
    await pauseBroker(false);
    await eventually(async () => {
      expect(await api("GET", "evaluations?status=pending")).toEqual([]);
      expect((await wanted()).length).toBeGreaterThanOrEqual(NODES * ALLOCATIONS_PER_NODE);
    });

    const allocations: Json[] = await wanted();
    const perNode = [...Map.groupBy(allocations, ({ NodeID }) => NodeID).values()].map(({ length }) => length);
    expect(perNode).toEqual(Array(NODES).fill(ALLOCATIONS_PER_NODE));
    expect(new Set(allocations.map(({ Name }) => Name)).size).toBe(allocations.length);

    await Promise.all(ids.map((id) => api("DELETE", `job/${id}?purge=true`)));
    await eventually(async () => expect(await wanted()).toEqual([]));
  }
});
