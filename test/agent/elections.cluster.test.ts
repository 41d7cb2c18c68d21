// Servers that run their own NATS start an election when its leader is lost, and default reads stay fresh meanwhile.
import { expect, test } from "vitest";
import { cutOff, HUNG, KILLED, type Registration, SteadyWrites } from "../bench/nomad/steady-writes.ts";
import { FreshReads } from "../kit/fresh-reads.ts";
import { cutLink, type Machine, Machines } from "../kit/machines.ts";
import { loseLeader } from "./elections.ts";
import { logged, startAll, untilReplicas } from "./replicated.ts";

const SYSTEM = { tags: ["system"], timeout: 240_000 };
const SLOW = { tags: ["slow"], timeout: 240_000 };

for (const [what, options, loss] of [
  ["is killed", SLOW, KILLED],
  ["hangs", SLOW, HUNG],
  ["drops packets", SLOW, cutOff("drop")],
  ["rejects packets, but still serves", SYSTEM, cutOff("reject")],
] as const) {
  test(`the leader's machine ${what}: the others start an election, and no read is stale`, options, async () => {
    await using machines = new Machines();
    const three = await machines.three();
    await startAll(three);
    expect((await loseLeader(three, loss)).isEarly).toBe(true);
  });
}

test("with early_elections = false, the servers wait for NATS's timeout", SLOW, async () => {
  await using machines = new Machines();
  const three = await machines.three("global", "server { early_elections = false }");
  await startAll(three);
  expect((await loseLeader(three, KILLED)).isEarly).toBe(false);
});

test("the leader's link to one follower is cut: the third leads before that follower campaigns", SYSTEM, async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  const leader = await untilReplicas(three);
  const [follower, third] = three.filter((it) => it !== leader) as [Machine, Machine];
  const acknowledged: Registration[] = [];
  await using reads = new FreshReads(three, () => acknowledged.at(-1)?.jobId);
  await using writes = new SteadyWrites(three, acknowledged);
  await writes.resumed();
  const before = new Set(leader.process.lines);

  using _ = cutLink(leader, follower);
  await writes.resumed();

  const said = leader.process.lines.filter((line) => !before.has(line)).map(({ msg }) => msg);
  expect(
    said.filter((msg) => /S-R3F.*higher term/.test(msg)),
    "the log's leader was deposed",
  ).toEqual([]);
  expect(await untilReplicas([third, leader, follower])).toBe(third);
  expect(reads.stale).toEqual([]);
});

test("a server says at its start why early elections are off", async () => {
  await using machines = new Machines();
  const [first] = await machines.three("global", "server { early_elections = false }");
  await first.launch();
  await logged(first, "early elections are off, because server.early_elections is false");
});
