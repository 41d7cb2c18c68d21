// Proves promise 1: an acknowledged registration is never lost and takes effect once, while a
// server, a worker and the nats-server are killed (-9). Catches: acknowledging before the log has
// the entry, deduplication that forgets, a retry that registers again, a worker whose evaluation
// is never delivered again.

import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { patientServers } from "../support/patient-servers.ts";
import { simulateNodes } from "../support/simulate-nodes.ts";

const JOBS = 1000;
const CONCURRENCY = 16;

/** A server refuses reads until it has reached the restarted nats-server. */
function read<T = Json>(url: string): Promise<T> {
  return eventually(url, async () => {
    const { status, text, body } = await call<T>("GET", url);
    expect(status, text).toBe(200);
    return body;
  });
}

test("kill -9 of a server, a worker and NATS loses and doubles none of 1,000 registrations (3 servers)", async () => {
  // A node that missed its heartbeat would have its allocations replaced.
  await using cluster = await Cluster.start({
    regions: ["us"],
    servers: 3,
    workers: 2,
    clients: 0,
    config: patientServers,
  });
  const region = cluster.region("us");
  await simulateNodes(cluster, region, 50);
  const [victim, ...survivors] = region.servers;
  const events: [at: number, act: () => Promise<unknown>][] = [
    [250, async () => victim?.kill()],
    [450, async () => region.workers[0]?.kill()],
    [650, async () => region.nats[0]?.kill()],
    [650, async () => region.nats[0]?.start()],
  ];
  const happening: Promise<unknown>[] = [];
  let acknowledged = 0;
  let next = 0;
  let attempts = 0;
  let chain: Promise<unknown> = Promise.resolve();

  async function register(n: number): Promise<void> {
    const id = `job-${n}`;
    await eventually(`${id} is registered`, async () => {
      const server = region.servers[attempts++ % region.servers.length];
      const headers = { "Idempotency-Key": `register-${n}` };
      const answer = await call("PUT", `${server?.http}/v1/job/${id}`, { Job: mockTaskJob(id) }, { headers });
      if (answer.status !== 200) throw new Error(`${answer.status} ${String(answer.body)}`);
    });
    acknowledged += 1;
    while (events[0] !== undefined && acknowledged >= events[0][0]) {
      const act = events.shift()?.[1];
      chain = chain.then(act);
      happening.push(chain);
    }
  }
  async function client(): Promise<void> {
    while (next < JOBS) await register(next++);
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, client));
  await Promise.all(happening);

  expect(events).toHaveLength(0);
  const http = survivors[0]?.http;
  expect(await read(`${http}/v1/jobs?consistent`)).toHaveLength(JOBS);
  const evaluations = await eventually("every evaluation has ended", async () => {
    const { body } = await call<Json[]>("GET", `${http}/v1/evaluations?consistent`);
    const open = body.filter((it) => it.Status === "pending");
    if (open.length > 0)
      throw new Error(`${open.length} evaluations are open, the first is ${JSON.stringify(open[0])}`);
    return body;
  });
  const registrations = evaluations.filter((it) => it.TriggeredBy === "job-register");
  expect(registrations).toHaveLength(JOBS);
  expect(new Set(registrations.map((it) => it.JobID)).size).toBe(JOBS);
  for (const survivor of survivors) {
    expect((await read(`${survivor.http}/v1/job/job-999`)).Version).toBe(0);
  }
  const allocations = await read<Json[]>(`${http}/v1/allocations?consistent`);
  const wanted = allocations.filter((it) => it.DesiredStatus === "run");
  expect(new Set(wanted.map((it) => it.Name)).size).toBe(wanted.length);
  expect(wanted).toHaveLength(JOBS);
});
