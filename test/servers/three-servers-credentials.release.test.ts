// The credentials of the NATS cluster that servers run: without a key, with ACLs, and after a reset.
import { createAuthority } from "@steppe/runtime/certificates";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { filesOf, flipBit, LOG_BLOCKS } from "./disk-faults.ts";
import { expectVariables, logged, untilHealthy } from "./replicated.ts";
import { DEBUG, expectOneRegion, expectRefused, issue, tlsBlock } from "./three-servers-credentials.ts";

test("with no key and no TLS, servers on the network trust only the certificates at their join addresses", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", `${DEBUG}\ninsecure = true\naddresses { serf = "0.0.0.0" }`);
  await expectOneRegion(three);
  await logged(three[0], "set server.encrypt");
  const name = `server.${Buffer.from("global").toString("hex")}.steppe`;
  const forged = await issue(machines.folder, await createAuthority(name, 1), name);
  await expectRefused(machines.folder, three[0], "certificate signed by unknown authority", {
    ...forged,
    insecure: true,
  });
});

test("with ACLs, a join needs no token only while a new server waits, and only with TLS", async () => {
  await using machines = new Machines();
  const acl = "acl { enabled = true }";
  const tls = await tlsBlock(machines.folder, await createAuthority("test", 1));
  const [three, plain] = [await machines.three(), await machines.add("plain")];
  for (const it of three) it.configure("global", 3, [], `${acl}\n${tls}`);
  plain.configure("global", 3, [], acl);
  await Promise.all([...three, plain].map((it) => it.launch().then(() => logged(it, "HTTP listens"))));
  const join = async ({ http }: Machine) =>
    (await call("PUT", `${http}/v1/agent/join?address=${three[0].gossip}`)).status;
  expect([await join(plain), await join(three[1]), await join(three[2])]).toEqual([503, 200, 200]);
  await logged(three[1], "agent started");
  expect(await join(three[1])).toBe(403);
});

test("with TLS, the nodes find each other again after a reset of the cluster", async () => {
  await using machines = new Machines();
  const three = await machines.three("global", await tlsBlock(machines.folder, await createAuthority("test", 1)));
  await expectOneRegion(three);
  await untilHealthy(three);
  await Promise.all(three.map((it) => it.stop()));
  for (const it of three) flipBit(filesOf(it, LOG_BLOCKS)[0]);
  await Promise.all(three.map((it) => it.launch()));
  await Promise.any(three.map((it) => logged(it, "resetting the region's NATS cluster")));
  await untilHealthy(three);
  await expectVariables(three[1], ["shared"]);
});
