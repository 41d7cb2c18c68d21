import { X509Certificate } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, expect, test } from "vitest";
import { allowRawExec, logIn, sleeper, sleepersOn, untilReplicated } from "./operator.ts";
import { type TestMachine, TestMachines, tokenIn } from "./test-machines.ts";

const LOAD_MS = 600_000;
const PACE_MS = 200;

const machines = await TestMachines.open();
afterAll(() => machines.close());
const add = (name: string) => machines.add(name);
const [a, b, c, eu, node] = [await add("a"), await add("b"), await add("c"), await add("eu"), await add("node")];
const servers = [a, b, c, eu];

await Promise.all([allowRawExec(node), allowRawExec(eu)]);
const printed = await a.run("steppe init -region us -servers 3 -certificate-ttl 1m");
await Promise.all([b, c].map((it) => it.run(`steppe join ${tokenIn(printed, "server")}`)));
await eu.run(`steppe join -region eu -client ${tokenIn(printed, "server")}`);
await node.run(`steppe join ${tokenIn(printed, "node")}`);
const at = await logIn(printed);
await untilReplicated(at(a));

const certificateOf = (machine: TestMachine) => new X509Certificate(machine.read("/var/lib/steppe/machine/cert.pem"));

test("with certificates that last a minute, ten minutes of writes and running tasks see no failure", async () => {
  for (const region of ["us", "eu"]) await eventually(() => at(a).jobs.register(sleeper("sleeper"), { region }));
  const tasks = () => Promise.all([node, eu].map(sleepersOn));
  const before = await until("both tasks run", async () => (await tasks()).every(Boolean) && (await tasks()));
  const logged = [...servers, node].map((it) => it.log().length);
  const serials = new Map([...servers, node].map((it) => [it, new Set<string>()]));

  let writes = 0;
  for (const endMs = performance.now() + LOAD_MS; performance.now() < endMs; await sleep(PACE_MS)) {
    // Each client is new, so each request has a TLS handshake of its own.
    const write = (server: TestMachine, region: string) =>
      at(server).variables.write(`load/${server.name}`, { Items: { count: `${++writes}` } }, { region });
    await Promise.all(servers.flatMap((server) => [write(server, "us"), write(server, "eu")]));
    for (const [machine, seen] of serials) seen.add(certificateOf(machine).serialNumber);
  }

  console.log(`${writes} writes; certificates of each machine: ${[...serials.values()].map(({ size }) => size)}`);
  for (const seen of serials.values()) expect(seen.size).toBeGreaterThan(15);
  expect(await tasks()).toEqual(before);
  const since = [...servers, node].flatMap((it, i) => it.log().slice(logged[i]).split("\n"));
  expect(
    since.filter((line) => /"level":"error"|handshake|roster|renew the cert|expire|reconnecting/.test(line)),
  ).toEqual([]);
});

test("machines that were all off past their expiry come back", async () => {
  const all = [...servers, node];
  await Promise.all(all.map((it) => it.powerOff()));
  await until("all have expired", () => all.every((it) => +certificateOf(it).validToDate < Date.now()));
  for (const machine of all.toReversed()) await machine.boot().then(() => machine.startAgent());
  await untilReplicated(at(b));
  await eventually(() => at(eu).jobs.register(sleeper("later"), { region: "us" }));
  await eventually(async () =>
    expect(await at(b).jobs.allocations("later")).toMatchObject([{ ClientStatus: "running" }]),
  );
});
