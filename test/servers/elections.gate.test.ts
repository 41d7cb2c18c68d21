// Servers that run their own NATS start an election when its leader is lost, and default reads stay fresh meanwhile.
import { describe, expect, test } from "vitest";
import { cutLink, type Machine, Machines } from "../support/machines.ts";
import { cutOff } from "../support/steady-writes.ts";
import { loseLeader, patchNatsServer, underLoad, useServersWithoutElectionTimeout } from "./elections.ts";
import { logged, loggedNext, untilReplicas } from "./replicated.ts";

describe("three servers whose NATS never elects by itself", () => {
  const three = useServersWithoutElectionTimeout();

  test("when the leader's machine rejects packets but still serves, the others elect early and no read is stale", async () => {
    expect((await loseLeader(three, cutOff("reject"))).isEarly).toBe(true);
  });

  test("when the leader's link to one follower is cut, the leader hands over to the third server, and all serve", async () => {
    await underLoad(three, three, async (writes) => {
      const leader = await untilReplicas(three);
      const [follower, third] = three.filter((it) => it !== leader) as [Machine, Machine];
      using _ = cutLink(leader, follower);
      await loggedNext(leader, "a link to another server is bad");
      await writes.resumed();
      expect(await untilReplicas([third, leader, follower])).toBe(third);
    });
  });
});

test("with early_elections = false, a server logs at its start that early elections are off", async () => {
  await using machines = new Machines();
  const [first] = await machines.three("global", "server { early_elections = false }");
  await first.launch();
  await logged(first, "early elections are off, because server.early_elections is false");
});

test("with another version of nats-server, a server warns at its start", async () => {
  await using machines = new Machines();
  patchNatsServer(machines, "2.15.", "2.16.");
  const [first] = await machines.three();
  await first.launch();
  expect(await logged(first, "early elections are off")).toMatchObject({
    level: "warn",
    msg: expect.stringMatching(/require nats-server 2\.15, and this is 2\.16\..*writes wait 4 to 9 s/),
  });
});
