// Servers that run their own NATS come and go as Nomad's do.
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectVariables, health, logged, put, startAll, untilHealthy, untilReplicas } from "./replicated.ts";

const NO_CLEANUP = "autopilot { cleanup_dead_servers = false }";

const steppe = ({ http }: Machine, ...args: string[]) => runSteppe(args, { NOMAD_ADDR: http });

async function statuses({ http }: Machine): Promise<Record<string, string>> {
  const { Members } = (await call("GET", `${http}/v1/agent/members`)).body;
  return Object.fromEntries(Members.map(({ Name, Status }: Json) => [Name.replace(".global", ""), Status]));
}

async function join(machines: Machines, name: string, peers: readonly Machine[], hcl = "", expected = 3) {
  const machine = await machines.add(name);
  machine.configure("global", expected, peers, hcl);
  await machine.start();
  return machine;
}

describe("a replicated region", () => {
  test("is formed by hand, and all its servers are replaced by starting one and stopping one", async () => {
    await using machines = new Machines();
    const three = await machines.three();
    for (const it of three) it.configure("global", 3, []);
    await Promise.all(three.map((it) => it.launch()));
    await Promise.all(three.map((it) => logged(it, "HTTP listens")));
    const [first, second, third] = three;
    expect(await steppe(first, "server", "join", `127.0.0.1:${second.ports.http}`)).toMatchObject({ code: 1 });
    expect(await steppe(first, "server", "join", second.gossip)).toEqual({
      code: 0,
      output: "Joined 1 servers successfully\n",
    });
    await eventually("both are listed", async () => {
      expect(await statuses(second)).toEqual({ [first.name]: "alive", [second.name]: "alive" });
    });
    expect((await steppe(third, "server", "join", first.gossip)).code).toBe(0);
    await put(first, "before");

    const servers: Machine[] = [...three];
    for (const name of ["a", "b", "c"]) {
      servers.push(await join(machines, name, servers.slice(-1)));
      await servers.shift()?.stop();
      await put(servers, `with/${name}`);
      await untilHealthy(servers);
    }
    await servers.shift()?.crash();
    await put(servers, "after");
    for (const it of servers) await expectVariables(it, ["before", "with/a", "with/b", "with/c", "after"]);
  });

  test("counts a stopped server until it is forced to leave, which reaches all servers and is stored", async () => {
    await using machines = new Machines();
    const three = await machines.three("global", NO_CLEANUP);
    const [first, second, third] = three;
    await startAll(three);
    const visitor = await join(machines, "visitor", three);
    await untilHealthy([...three, visitor]);
    await visitor.crash();
    expect(await health(first)).toMatchObject({ Healthy: false, FailureTolerance: 0 });
    expect((await steppe(first, "operator", "raft", "list-peers")).output).toMatch(/visitor\.global +spare/);

    // At once, while it is still listed as alive.
    await call("PUT", `${second.http}/v1/agent/force-leave?node=visitor.global`);
    await untilHealthy(three);
    await Promise.all(three.map((it) => it.crash()));
    await startAll([first, third]);
    await put(first, "after");
    for (const it of [first, third]) expect(await statuses(it)).toMatchObject({ visitor: "left" });
    await call("PUT", `${first.http}/v1/agent/force-leave?node=visitor.global&prune=true`);
    await eventually("it is pruned", async () => expect(await statuses(third)).not.toHaveProperty("visitor"));

    // A running server overrides a force-leave, and a removed server can rejoin with its old data directory.
    await Promise.all([second.start(), visitor.launch()]);
    await call("PUT", `${first.http}/v1/agent/force-leave?node=${third.name}.global`);
    await untilHealthy([...three, visitor]);
  });

  test("refuses to remove a peer while NATS has no majority", async () => {
    await using machines = new Machines();
    const three = await machines.three("global", NO_CLEANUP);
    await startAll(three);
    const visitor = await join(machines, "visitor", three);
    await untilHealthy([...three, visitor]);
    const leader = await untilReplicas(three, [visitor]);
    await Promise.all([visitor.crash(), three.find((it) => it !== leader)?.crash()]);
    await put(leader, "meanwhile");
    await eventually("the metadata group has no leader", async () => {
      expect(await health(leader)).toMatchObject({ FailureTolerance: 0, Groups: [{ Name: "metadata", Members: [] }] });
    });
    const removed = await steppe(leader, "operator", "raft", "remove-peer", "-peer-id=visitor.global");
    expect(removed).toEqual({ code: 1, output: expect.stringContaining("NATS has no majority") });
  });

  test.each([3, 5])(
    "of five tolerates the loss of two, with bootstrap_expect = %i, and shrinks again",
    async (expected) => {
      await using machines = new Machines();
      const hcl = "leave_on_terminate = true\nserver { snapshot_entries = 10 }";
      const three = await machines.three("global", hcl);
      await startAll(three);
      await put(three[0], "before");
      const five = [...three, ...(await Promise.all(["d", "e"].map((it) => join(machines, it, three, hcl, expected))))];
      for (const it of three) {
        it.configure("global", expected, five, hcl);
        await untilHealthy(five);
        await it.crash();
        await it.start();
      }
      await untilHealthy(five);
      const [lost, rest] = [five.slice(0, 2), five.slice(2)];
      await Promise.all(five.map((it) => it.crash()));
      await startAll(rest);
      await put(rest, "without-two");
      await startAll(lost);
      await untilHealthy(five);

      for (const [n, it] of lost.entries()) {
        await it.stop();
        await untilHealthy(five.slice(n + 1));
      }
      await rest.shift()?.crash();
      await put(rest, "after");
    },
  );

  test("warns of two running servers with one name, and reports no failure tolerance", async () => {
    await using machines = new Machines();
    await using elsewhere = new Machines();
    const key = `server { encrypt = "${Buffer.alloc(32, 7).toString("base64")}" }`;
    const three = await machines.three("global", key);
    await startAll(three);
    await three[2].crash();
    const replacement = await join(elsewhere, three[2].name, three, key);
    await untilHealthy([three[0], three[1], replacement]);
    await three[2].launch();
    await logged(three[0], "same name");
    for (const it of [...three, replacement]) {
      await eventually(`${it.name} promises nothing`, async () => {
        expect(await health(it)).toMatchObject({ Healthy: false, FailureTolerance: 0 });
      });
    }
    await three[2].crash();
    await untilHealthy([three[0], three[1], replacement]);
  });
});
