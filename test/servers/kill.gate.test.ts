// Proves promise 1: an acknowledged registration is never lost and takes effect once, while a
// server, a worker and the nats-server are killed (-9). Catches: acknowledging before the log has
// the entry, deduplication that forgets, a retry that registers again, a worker whose evaluation
// is never delivered again.

import { Cluster } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { patientServers } from "../support/patient-servers.ts";
import { simulateNodes } from "../support/simulate-nodes.ts";

const CONCURRENCY = 16;
/** The registrations before, between and after the faults. */
const BETWEEN = 4 * CONCURRENCY;

/** A server refuses reads until it has reached the restarted nats-server. */
function read<T = Json>(url: string): Promise<T> {
  return eventually(url, async () => {
    const { status, text, body } = await call<T>("GET", url);
    expect(status, text).toBe(200);
    return body;
  });
}

test("kill -9 of a server, a worker and NATS loses and doubles no registration (3 servers)", async () => {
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
  let acknowledged = 0;
  let jobs = 0;
  let attempts = 0;
  let isOver = false;

  async function register(n: number): Promise<void> {
    const id = `job-${n}`;
    await eventually(`${id} is registered`, async () => {
      const server = region.servers[attempts++ % region.servers.length];
      const headers = { "Idempotency-Key": `register-${n}` };
      const answer = await call("PUT", `${server?.http}/v1/job/${id}`, { Job: mockTaskJob(id) }, { headers });
      if (answer.status !== 200) throw new Error(`${answer.status} ${String(answer.body)}`);
    });
    acknowledged += 1;
  }
  async function client(): Promise<void> {
    while (!isOver) await register(jobs++);
  }
  async function more(): Promise<void> {
    const wanted = acknowledged + BETWEEN;
    await until("more registrations are acknowledged", () => acknowledged >= wanted);
  }
  /** Each fault meets a registration of every client, since they go on until the last has passed. */
  async function injectFaults(): Promise<void> {
    for (const target of [victim, region.workers[0], region.nats[0]]) {
      await more();
      await target?.kill();
    }
    await region.nats[0]?.start();
    await more();
  }
  await Promise.all([
    ...Array.from({ length: CONCURRENCY }, client),
    injectFaults().finally(() => {
      isOver = true;
    }),
  ]);

  const http = survivors[0]?.http;
  expect(await read(`${http}/v1/jobs?consistent`)).toHaveLength(jobs);
  const evaluations = await eventually("every evaluation has ended", async () => {
    const { body } = await call<Json[]>("GET", `${http}/v1/evaluations?consistent`);
    const open = body.filter((it) => it.Status === "pending");
    if (open.length > 0)
      throw new Error(`${open.length} evaluations are open, the first is ${JSON.stringify(open[0])}`);
    return body;
  });
  const registrations = evaluations.filter((it) => it.TriggeredBy === "job-register");
  expect(registrations).toHaveLength(jobs);
  expect(new Set(registrations.map((it) => it.JobID)).size).toBe(jobs);
  for (const survivor of survivors) {
    expect((await read(`${survivor.http}/v1/job/job-${jobs - 1}`)).Version).toBe(0);
  }
  const allocations = await read<Json[]>(`${http}/v1/allocations?consistent`);
  const wanted = allocations.filter((it) => it.DesiredStatus === "run");
  expect(new Set(wanted.map((it) => it.Name)).size).toBe(wanted.length);
  expect(wanted).toHaveLength(jobs);
});
