// Three servers of mixed versions that run their own NATS.

import { expect, test } from "vitest";
import { disableElectionTimeout, loseLeader } from "../servers/elections.ts";
import { startAll, untilReplicas } from "../servers/replicated.ts";
import type { Machine } from "../support/machines.ts";
import { cutOff } from "../support/steady-writes.ts";
import { CURRENT, releaseCommand } from "./releases.ts";
import { expectRollingUpgrade, untilOneCluster } from "./rolling-upgrade.ts";
import { machinesOf } from "./site.ts";

test.each([
  ["3dc1b24a", "first", "a key"],
  ["3dc1b24a", "last", "TLS"],
  ["5872c5fc", "first", "TLS"],
  ["5872c5fc", "last", "a key"],
  ["1f96bdbc", "first", "TLS"],
  ["1f96bdbc", "last", "a key"],
  ["dd68c69a", "first", "TLS"],
  ["dd68c69a", "last", "a key"],
  ["f0523dbb", "first", "TLS"],
] as const)("three servers are upgraded from %s, the log's leader %s, with %s", expectRollingUpgrade);

test("no election is started early while a server of 3dc1b24a trusts the leader without a lease", async () => {
  const old = releaseCommand("3dc1b24a");
  const commands = new Map<string, string>();
  await using machines = machinesOf((name) => commands.get(name) ?? old);
  const three = await machines.three();
  const restart = async (machine: Machine, steppe: string) => {
    await machine.stop();
    commands.set(machine.name, steppe);
    await machine.start();
    await untilOneCluster(three);
  };
  await startAll(three);
  const leader = await untilReplicas(three);
  const followers = three.filter((it) => it !== leader);
  for (const machine of followers) await restart(machine, CURRENT);

  expect(await loseLeader(three, cutOff("reject"))).toEqual({ lost: leader, isEarly: false });
  expect((await loseLeader(three, cutOff("drop"))).isEarly).toBe(false);
  await restart(leader, CURRENT);
  await disableElectionTimeout(machines, three);
  expect((await loseLeader(three, cutOff("drop"))).isEarly).toBe(true);
});
