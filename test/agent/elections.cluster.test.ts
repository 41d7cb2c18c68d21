// Servers that run their own NATS start an election when its leader is lost, and default reads stay fresh meanwhile.
import { expect, test } from "vitest";
import { cutOff, HUNG, KILLED } from "../bench/nomad/steady-writes.ts";
import { Machines } from "../kit/machines.ts";
import { loseLeader } from "./elections.ts";
import { startAll } from "./replicated.ts";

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
