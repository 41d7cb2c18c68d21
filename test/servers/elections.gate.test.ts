// Servers that run their own NATS start an election when its leader is lost, and default reads stay fresh meanwhile.
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { findNatsServer } from "@steppe/runtime/nats-binary";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { FreshReads } from "../support/fresh-reads.ts";
import { cutLink, type Machine, Machines } from "../support/machines.ts";
import { cutOff, HUNG, KILLED, type Registration, SteadyWrites } from "../support/steady-writes.ts";
import { startSteppe } from "../support/steppe.ts";
import { loseLeader } from "./elections.ts";
import { logged, startAll, untilReplicas } from "./replicated.ts";

const SYSTEM = {};
const SLOW = { tags: ["slow"] };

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

/** Until the server holds all read leases, each default read costs a log entry. */
async function untilReadsAreFree({ http }: Machine): Promise<void> {
  const reads = 20;
  const nextIndex = async (): Promise<number> =>
    (await call("PUT", `${http}/v1/var/index`, { Items: { at: randomUUID() } })).body.ModifyIndex;
  await eventually("default reads cost no log entry", async () => {
    const first = await nextIndex();
    for (let n = 0; n < reads; n++) expect((await call("GET", `${http}/v1/jobs`)).status).toBe(200);
    expect((await nextIndex()) - first).toBeLessThan(reads / 2);
  });
}

test("the leader's link to one follower is cut: the third leads before that follower campaigns", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  await untilReadsAreFree(three[0]);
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

test("with early_elections = false, a server says so at its start", async () => {
  await using machines = new Machines();
  const [first] = await machines.three("global", "server { early_elections = false }");
  await first.launch();
  await logged(first, "early elections are off, because server.early_elections is false");
});

test("with another version of nats-server, a server warns at its start", async () => {
  await using machines: Machines = new Machines((file) =>
    startSteppe(["agent", "-log-json", "-config", file], { XDG_STATE_HOME: machines.folder, NATS_SERVER: later }),
  );
  // The installed program, with the next version's number.
  const later = join(machines.folder, "nats-server");
  const program = readFileSync(findNatsServer() ?? "", "latin1").replaceAll("2.15.", "2.16.");
  writeFileSync(later, program, { encoding: "latin1", mode: 0o755 });
  const [first] = await machines.three();
  await first.launch();
  expect(await logged(first, "early elections are off")).toMatchObject({
    level: "warn",
    msg: expect.stringMatching(/require nats-server 2\.15, and this is 2\.16\..*writes wait 4 to 9 s/),
  });
});
