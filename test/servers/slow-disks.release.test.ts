import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { leaderOf } from "../support/leader.ts";
import { Machines } from "../support/machines.ts";
import { type Registration, SteadyWrites } from "../support/steady-writes.ts";
import { logged, startAll, untilReplicas } from "./replicated.ts";
import { expectNamed, failedChecks, gauge, slowDisk } from "./slow-disks.ts";

test("with all disks slow, the region serves, its leaders stay, and no NATS node is restarted", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  const leader = await leaderOf(three);
  const pids = three.map(({ natsPid }) => natsPid);
  await using slowdowns = new AsyncDisposableStack();
  const slowed = three.flatMap((it) => [slowDisk(it, "nats", 1000), slowDisk(it, "journal", 1000)]);
  for (const it of await Promise.all(slowed)) slowdowns.use(it);
  const acknowledged: Registration[] = [];
  await using writes = new SteadyWrites(three, acknowledged, { timeoutMs: 60_000 });
  const failed = await failedChecks(three, async () => {
    for (const server of three) await expectNamed(server, "nats", 1000);
    await writes.resumed();
    const term = await gauge(leader, "steppe.lease.term");
    // Takes longer than the stall after which a server restarts its NATS node.
    const goal = acknowledged.length + 18;
    await until("more writes are acknowledged", () => acknowledged.length >= goal);
    for (const { http } of three) expect((await call("GET", `${http}/v1/jobs`)).status).toBe(200);
    expect(await gauge(leader, "steppe.lease.term")).toBe(term);
  });
  expect(failed).toEqual([]);
  expect(three.map(({ natsPid }) => natsPid)).toEqual(pids);
  expect(
    three.flatMap(({ process }) => process.lines).filter(({ msg }) => msg.includes("transferred leadership")),
  ).toEqual([]);
}, 240_000);

test("without early elections, a slow leader steps down by itself", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", "server { early_elections = false }");
  await startAll(three);
  const slow = await leaderOf(three);
  const sound = three.filter((it) => it !== slow);
  await using writes = new SteadyWrites(sound);
  {
    await using _ = await slowDisk(slow, "nats", 700);
    await logged(slow, "a disk of this server is slow; transferred leadership");
    await writes.resumed();
  }
  await eventually(async () => expect(sound).toContain(await untilReplicas(three)));
});
