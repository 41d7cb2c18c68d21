// Links that work badly: slow, losing packets, silent one way. Real processes.
import { Cluster } from "@steppe/cluster";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { jobWriter } from "../support/writers.ts";

async function timed(method: string, url: string, body?: object) {
  const start = performance.now();
  const { status, text } = await call(method, url, body);
  return { status, text, tookMs: performance.now() - start };
}

test("forwarding works over a slow, lossy link and fails over a one-way cut; local writes go on (2 regions)", async () => {
  await using cluster = await Cluster.start({
    regions: ["us", "eu"],
    servers: 1,
    clients: 0,
    config: () => NO_READ_REPLICAS,
  });
  const [usHttp = "", euHttp = ""] = cluster.regions.map(({ http }) => http);
  await eventually("eu knows us", async () => {
    const { status, text } = await call("GET", `${euHttp}/v1/jobs?region=us`);
    if (status !== 200) throw new Error(text);
  });
  await using inUs = jobWriter("local", [usHttp], { pauseMs: 50, timeoutMs: DEADLINE_MS });
  await using inEu = jobWriter("local", [euHttp], { pauseMs: 50, timeoutMs: DEADLINE_MS });

  cluster.slow("us", "eu", { latencyMs: 50, rate: 200_000, loss: 0.2 });
  const answers: Awaited<ReturnType<typeof timed>>[] = [];
  for (let n = 0; n < 30; n++) {
    answers.push(await timed("PUT", `${euHttp}/v1/job/far-${n}?region=us`, { Job: mockTaskJob(`far-${n}`) }));
  }
  const slowest = Math.max(...answers.map(({ tookMs }) => tookMs));
  expect(answers.filter(({ status }) => status !== 200)).toEqual([]);
  expect(slowest).toBeGreaterThan(100);

  cluster.cut("eu", { from: "us", oneWay: true });
  expect(await call("GET", `${euHttp}/v1/jobs?region=us`)).toMatchObject({ status: 500, text: "No path to region" });
  await Promise.all([inUs.more(20), inEu.more(20)]);
  expect([inUs.failedAttempts.length, inEu.failedAttempts.length]).toEqual([0, 0]);

  cluster.heal();
  await eventually("eu reaches us again", async () => {
    const { status, text } = await call("GET", `${euHttp}/v1/jobs?region=us&prefix=far`);
    if (status !== 200) throw new Error(text);
    expect(JSON.parse(text)).toHaveLength(30);
  });
});

test("a server with a slow, lossy link to NATS applies each write once (1 region, 2 servers)", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, clients: 0 });
  const [first, second] = cluster.region("us").servers;
  cluster.slow("us/server-1", "us/nats-1", { latencyMs: 20, rate: 500_000, loss: 0.2 });
  const answers: Awaited<ReturnType<typeof timed>>[] = [];
  for (let n = 0; n < 30; n++) {
    answers.push(await timed("PUT", `${first?.http}/v1/job/job-${n}`, { Job: mockTaskJob(`job-${n}`) }));
  }

  expect(answers.filter(({ status }) => status !== 200)).toEqual([]);
  const { body } = await call("GET", `${second?.http}/v1/jobs?consistent`);
  expect(body.map((job: { Version: number }) => job.Version ?? 0)).toEqual(Array.from({ length: 30 }, () => 0));
});
