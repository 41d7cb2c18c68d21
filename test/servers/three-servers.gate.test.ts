// A replicated region from Nomad's own files: each server runs a nats-server beside it.
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { ODD_NAME } from "../support/odd-name.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectVariables, put, startAll, untilHealthy, untilReplicas } from "./replicated.ts";

test("three servers share one state, lose the leading machine, and replace it", async () => {
  // The directory's name passes through the command line, HCL, SQLite and NATS's configuration.
  await using machines = new Machines(undefined, ODD_NAME);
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
