// A replicated region from Nomad's own files: each server runs a nats-server beside it.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectVariables, logged, put, startAll, startGrowing, untilHealthy, untilReplicas } from "./replicated.ts";

test("three servers share one state, lose the leading machine, and replace it", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  await put(three[0], "before");
  const statuses = [];
  for (const { http, name } of three) {
    const headers = { "Idempotency-Key": name };
    const status = await until(`${name} decides`, async () => {
      const { status } = await call("PUT", `${http}/v1/var/once?cas=0`, { Items: { name } }, { headers });
      return status < 500 && status;
    });
    statuses.push(status);
  }
  expect(statuses).toEqual([200, 409, 409]);

  const dead = await untilReplicas(three);
  const [one, other] = three.filter((it) => it !== dead) as [Machine, Machine];
  const removePeer = ({ name }: Machine) =>
    runSteppe(["operator", "raft", "remove-peer", `-address=${one.http}`, `-peer-id=${name}.global`]);
  expect(await removePeer(dead)).toMatchObject({
    code: 1,
    output: expect.stringContaining("is running: stop it first"),
  });
  await dead.crash();
  await put(one, "without");

  // The name has a space, which NATS does not accept unchanged.
  const fresh = await machines.add("fresh one");
  fresh.configure("global", 3, [one]);
  await fresh.start();
  await eventually("the peer is removed", async () => {
    expect(await removePeer(dead)).toEqual({ code: 0, output: `Removed peer with id "${dead.name}.global"\n` });
  });
  await untilReplicas([one, other, fresh]);
  await untilHealthy([one, other, fresh]);

  // The new server's join list has only the server that stops now, so it must have stored the other's address.
  await one.stop();
  await fresh.stop();
  await fresh.start();
  await put(fresh, "after");
  await expectVariables(fresh, ["before", "once", "without", "after"]);
});

test("one server on its embedded log grows to three without losing a write", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [first, ...added] = three;
  await startGrowing(first, three);
  await logged(first, "runs alone until 2 servers with empty data directories have joined");
  const written = ["alone"];
  let isGrown = false;
  const writing = (async () => {
    for (let n = 0; !isGrown; n++) {
      await put(first, `during/${n}`);
      written.push(`during/${n}`);
    }
  })();
  await until("writes are under way", () => written.length > 2);
  await startAll(added).finally(() => {
    isGrown = true;
  });
  await writing;

  await untilReplicas(three);
  expect(existsSync(join(first.dataDir, "server/log.db"))).toBe(false);
  for (const machine of three) await expectVariables(machine, written);
  await first.stop();
  await first.start();
  await expectVariables(first, written);
});
