// A machine that is removed, and whoever has copied its files before.
import { once } from "node:events";
import { connect, type TLSSocket } from "node:tls";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, expect, onTestFailed, test } from "vitest";
import { allowRawExec, logIn, sleeper, sleepersOn, untilReplicated } from "./operator.ts";
import { type TestMachine, TestMachines, tokenIn } from "./test-machines.ts";

const [GRPC, NATS] = [4647, 4648];
const machines = await TestMachines.open();
afterAll(() => machines.close());
const add = (name: string) => machines.add(name);
const [a, b, c, eu] = [await add("a"), await add("b"), await add("c"), await add("eu")];
const [node, other, laptop] = [await add("node"), await add("other"), await add("laptop")];

await Promise.all([node, other].map(allowRawExec));
const printed = await a.run("steppe init -region us -servers 3");
for (const server of [b, c]) await server.run(`steppe join ${tokenIn(printed, "server")}`);
await eu.run(`steppe join -region eu ${tokenIn(printed, "server")}`);
await Promise.all([node, other].map((it) => it.run(`steppe join ${tokenIn(printed, "node")}`)));
await laptop.run(`steppe login ${tokenIn(printed, "operator")}`);
let at = await logIn(await a.run("steppe init"));

/** Connects with the key of `owner`. Resolves with undefined if the server closes the connection instead of greeting. */
async function connectAs(owner: TestMachine, server: TestMachine, port: number): Promise<TLSSocket | undefined> {
  const [key, cert] = ["key", "cert"].map((name) => owner.read(`/var/lib/steppe/machine/${name}.pem`));
  const protocol = port === GRPC && { ALPNProtocols: ["h2"] };
  const socket = connect({ host: server.address, port, key, cert, rejectUnauthorized: false, ...protocol });
  await once(socket, "secureConnect");
  return await new Promise((resolve) => {
    socket.on("error", () => undefined).on("data", () => resolve(socket));
    socket.on("close", () => resolve(undefined));
  });
}

async function admits(server: TestMachine, owner: TestMachine, port = GRPC): Promise<boolean> {
  const socket = await connectAs(owner, server, port);
  socket?.destroy();
  return socket !== undefined;
}

async function linksBetween(one: TestMachine, others: readonly TestMachine[]): Promise<string[]> {
  const remotes = (await Promise.all(others.map((it) => it.connections()))).flat().map(({ remote }) => remote);
  return remotes.filter((it) => it.startsWith(`${one.address}:`));
}

test("a removed node's connections close, and its agent stops its tasks and exits", async () => {
  onTestFailed(() => console.log(machines.logs()));
  await at(a).jobs.register(sleeper("sleeper"));
  await until("both tasks run", async () => (await Promise.all([node, other].map(sleepersOn))).every(Boolean));
  await laptop.run("steppe operator snapshot save before.snapshot");
  const held = await Promise.all([a, b, c, eu].map((server) => connectAs(node, server, GRPC)));
  const closed = held.map((socket) => once(socket ?? expect.unreachable(), "close"));

  const startMs = performance.now();
  await laptop.run("steppe machine remove node");
  await Promise.allSettled(closed);
  console.log(`the command and the close of all connections took ${Math.round(performance.now() - startMs)} ms`);
  await eventually(async () =>
    expect(await node.attempt("pgrep -f '[s]teppe.* agent|^/bin/sleep'")).toMatchObject({ code: 1 }),
  );
  expect(node.log()).toContain("machine node.us was removed");
  expect(await node.attempt(`steppe join ${tokenIn(printed, "node")}`)).toEqual({
    code: 1,
    output: expect.stringContaining("was removed"),
  });
});

test("a server that is removed during a partition stays out when that heals, also if it never stops", async () => {
  onTestFailed(() => console.log(machines.logs()));
  expect([await admits(a, c, NATS), await admits(eu, c)]).toEqual([true, true]);
  eu.cut(a, b);
  // Its nats-server goes on, and its agent hears of nothing.
  await c.run("kill -STOP $(cat /var/lib/steppe/agent.pid)");
  expect(await laptop.run(`steppe machine remove c -address https://${a.address}:4646`)).toContain("eu.eu");
  await eventually(async () => expect([await admits(a, c, NATS), await admits(b, c, NATS)]).toEqual([false, false]));
  expect(await admits(eu, c)).toBe(true);

  eu.heal();
  const startMs = performance.now();
  await until("eu refuses it", async () => !(await admits(eu, c)));
  console.log(`eu refused it ${Math.round(performance.now() - startMs)} ms after the partition`);
  await eventually(async () => expect(await linksBetween(c, [a, b, eu, other])).toEqual([]));
  await c.powerOff();
});

test("neither comes back with an older snapshot and a restart, nor does a spent token", async () => {
  onTestFailed(() => console.log(machines.logs()));
  const d = await add("d");
  await d.run(`steppe join ${tokenIn(await laptop.run("steppe machine token create -role server"), "server")}`);
  await untilReplicated(at(a));
  const single = tokenIn(await laptop.run("steppe machine token create -role operator"), "operator");
  await other.run(`steppe login ${single}`);
  await laptop.run("steppe operator snapshot restore before.snapshot");
  for (const server of [a, b, d, eu]) await server.powerOff();
  for (const server of [a, b, d, eu]) await server.boot().then(() => server.startAgent());
  await untilReplicated(at(a));

  for (const server of [a, b, d, eu]) {
    await until(`${server.name} serves`, () => admits(server, a));
    expect([await admits(server, node), await admits(server, c)]).toEqual([false, false]);
  }
  expect(await admits(d, c, NATS)).toBe(false);
  await eventually(async () => expect(await at(a).nodes.list()).toMatchObject([{ Name: "other", Status: "ready" }]));
  expect(await other.attempt(`steppe login ${single}`)).toEqual({
    code: 1,
    output: expect.stringContaining("is spent"),
  });
  await d.powerOff();
});

test("the steps for a stolen server replace the authority, and keep data and tasks", async () => {
  onTestFailed(() => console.log(machines.logs()));
  await eventually(() => at(a).variables.write("kept", { Items: { a: "b" } }));
  const task = await sleepersOn(other);
  const authority = a.read("/var/lib/steppe/machine/ca.pem");
  await laptop.run("steppe machine remove d");
  const fresh = await a.run("steppe init -force");
  await b.run(`steppe join -force ${tokenIn(fresh, "server")}`);
  await Promise.all([
    eu.run(`steppe join -force ${tokenIn(fresh, "server")}`),
    other.run(`steppe join -force ${tokenIn(fresh, "node")}`),
  ]);
  at = await logIn(fresh);

  for (const machine of [a, b, eu, other]) expect(machine.read("/var/lib/steppe/machine/ca.pem")).not.toBe(authority);
  await eventually(async () =>
    expect(await at(eu).variables.get("kept", { region: "us" })).toMatchObject({ Items: { a: "b" } }),
  );
  expect([task, await sleepersOn(other)]).toEqual([expect.stringMatching(/\d/), task]);
});
