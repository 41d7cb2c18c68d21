// The losses of a leader that `elections.gate.test.ts` leaves out.
import { expect, test } from "vitest";
import { Machines } from "../support/machines.ts";
import { cutOff, HUNG, KILLED } from "../support/steady-writes.ts";
import { loseLeader, startWithoutElectionTimeout } from "./elections.ts";
import { startAll } from "./replicated.ts";

test.each([
  ["is killed", KILLED],
  ["hangs", HUNG],
  ["drops packets", cutOff("drop")],
])("when the leader's machine %s, the others start an election, and no read is stale", async (_, loss) => {
  await using machines = new Machines();
  const three = await startWithoutElectionTimeout(machines);
  expect((await loseLeader(three, loss)).isEarly).toBe(true);
});

test("with early_elections = false, the servers wait for NATS's timeout", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", "server { early_elections = false }");
  await startAll(three);
  expect((await loseLeader(three, KILLED)).isEarly).toBe(false);
});
