// Blocking queries of us for eu, whose three servers run NATS themselves. The queries are held by the machine that leads
// eu and its log, and then that machine is lost. Catches: a retry that repeats the whole wait, or leaves the next server
// no time to outlast the election.
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { leaderOf, ok } from "../support/leader.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";

const NO_READ_REPLICAS = "federation { follow = [] }";
/** Longer than the timeout of forwarding, from which a repeated wait would be taken. */
const HELD_MS = 6_000;
const WAIT_MS = 25_000;

async function heldBy({ http }: Machine): Promise<number> {
  const { text } = await call("GET", `${http}/v1/metrics?format=prometheus`);
  return Number(/^steppe_blocking_queries\S* (\d+)/m.exec(text)?.[1]);
}

/** Starts both regions, and has us prefer the leader of eu. */
async function start(machines: Machines) {
  const [us, eu] = [await machines.add("us-1"), await machines.three("eu", NO_READ_REPLICAS)];
  us.configure("us", 1, [], NO_READ_REPLICAS);
  await Promise.all([us, ...eu].map((it) => it.start()));
  await ok("PUT", `${us.http}/v1/agent/join?address=127.0.0.1:${eu[0].ports.rpc}`);
  await eventually(async () => expect((await ok<Json>("GET", `${us.http}/v1/agent/members`)).Members).toHaveLength(4));
  for (const id of ["changes", "stays"]) await register(us, id);
  const leader = await leaderOf(eu);
  const followers = eu.filter((it) => it !== leader);
  // Only the agents are paused, so the log keeps its majority.
  for (const it of followers) it.process.signal("SIGSTOP");
  await eventually(async () => {
    const { Members } = await ok<Json>("GET", `${us.http}/v1/agent/members`);
    expect(Members.filter((it: Json) => it.Status === "alive")).toHaveLength(2);
    await ok("GET", `${us.http}/v1/jobs?region=eu`);
  });
  for (const it of followers) it.process.signal("SIGCONT");
  await leaderOf(eu);
  return { us, leader, followers };
}

function register({ http }: Machine, id: string, count = 0): Promise<unknown> {
  return eventually(() => ok("PUT", `${http}/v1/jobs?region=eu`, { Job: mockTaskJob(id, { count }) }));
}

/** Sends a blocking query, and resolves once it is on its way. */
async function block({ http }: Machine, path: string, waitMs: number) {
  const { index } = await call("GET", `${http}/v1/${path}`);
  const startedMs = performance.now();
  const url = `${http}/v1/${path}&index=${index}&wait=${waitMs}ms`;
  const answer = call("GET", url, undefined, { timeoutMs: 2 * waitMs }).then((it) => ({
    ...it,
    hasChanged: it.index !== index,
    tookMs: performance.now() - startedMs,
  }));
  return { answer };
}

test.each(["crashes", "hangs"])("forwarded blocking queries go on when the far leader %s (2 regions)", async (how) => {
  await using machines = new Machines();
  const { us, leader, followers } = await start(machines);
  const changes = await block(us, "job/changes?region=eu", 60_000);
  const stays = await block(us, "job/stays?region=eu", WAIT_MS);
  const everywhere = await block(us, "nodes?region=*", WAIT_MS);
  await eventually(async () => expect(await heldBy(leader)).toBeGreaterThanOrEqual(3));
  await sleep(HELD_MS);

  using _hung = how === "hangs" ? leader.hang() : undefined;
  if (how === "crashes") await leader.crash();
  await register(followers[0] as Machine, "changes", 1);

  expect(await changes.answer).toMatchObject({ status: 200, body: { Version: 1 } });
  for (const { answer } of [stays, everywhere]) {
    const { status, hasChanged, tookMs } = await answer;
    expect([status, hasChanged]).toEqual([200, false]);
    expect(tookMs).toBeGreaterThanOrEqual(WAIT_MS - 100);
    expect(tookMs).toBeLessThan(WAIT_MS + HELD_MS - 1_000);
  }
});

test("a command that monitors a deployment in a far region outlasts that region's leader (2 regions)", async () => {
  await using machines = new Machines();
  const { us, leader, followers } = await start(machines);
  await register(us, "changes", 1);
  const deployment = () => ok<Json>("GET", `${us.http}/v1/job/changes/deployment?region=eu`);
  const { ID } = await eventually(async () => ({ ID: (await deployment()).ID as string }));
  const before = await heldBy(leader);
  const monitor = runSteppe(["deployment", "status", "-monitor", "-region", "eu", ID], { NOMAD_ADDR: us.http });
  await eventually(async () => expect(await heldBy(leader)).toBeGreaterThan(before));
  await sleep(HELD_MS);

  await leader.crash();
  await eventually(() => ok("PUT", `${followers[0]?.http}/v1/deployment/fail/${ID}`, { DeploymentID: ID }));

  expect((await monitor).output).toContain("Deployment marked as failed");
});

test("a forwarded blocking query fails within seconds when its region is lost altogether (2 regions)", async () => {
  await using machines = new Machines();
  const { us, leader, followers } = await start(machines);
  const { answer } = await block(us, "job/stays?region=eu", 60_000);
  await eventually(async () => expect(await heldBy(leader)).toBeGreaterThan(0));

  using hung = new DisposableStack();
  for (const it of [leader, ...followers]) hung.use(it.hang());

  const { status, text, tookMs } = await answer;
  expect([status, text]).toEqual([500, "No path to region"]);
  expect(tookMs).toBeLessThan(10_000);
});
