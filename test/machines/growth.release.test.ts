// Servers come and go, and nothing is edited on the other machines.
import { cpSync } from "node:fs";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { allowRawExec, logIn, sleeper, sleepersOn, untilReplicated } from "./operator.ts";
import { type TestMachine, TestMachines, tokenIn } from "./test-machines.ts";

const ITEMS = { Items: { a: "b" } };

async function add<const Names extends readonly string[]>(...names: Names) {
  const machines = await TestMachines.open();
  onTestFinished(() => machines.close());
  onTestFailed(() => console.log(machines.logs()));
  const added: TestMachine[] = [];
  for (const name of names) added.push(await machines.add(name));
  return added as { [Index in keyof Names]: TestMachine };
}

test("three servers join a lone one at once, and when that is lost for good, a machine still joins", async () => {
  const [first, b, c, d, early, late, laptop] = await add("first", "b", "c", "d", "early", "late", "laptop");
  const printed = await first.run("steppe init -region us");
  await laptop.run(`steppe login ${tokenIn(printed, "operator")} && steppe var put kept a=b`);
  await early.run(`steppe join ${tokenIn(printed, "node")}`);
  await Promise.all([b, c, d].map((it) => it.run(`steppe join ${tokenIn(printed, "server")}`)));
  const at = await logIn(await b.run("steppe init"));
  await untilReplicated(at(b));
  await laptop.run("steppe server members");

  await Promise.all([first.powerOff(), early.powerOff()]);
  await early.boot().then(() => early.startAgent());
  await late.run(`steppe join -address ${c.address} ${tokenIn(printed, "node")}`);
  await eventually(() => expect(early.log().split("agent started")).toHaveLength(3));
  await eventually(() => laptop.run("steppe machine remove first"));
  await untilReplicated(at(b));
  expect(await laptop.run("steppe var get -item a kept")).toContain("b");
});

test("a survivor without a quorum admits the two servers that replace the others", async () => {
  const [a, b, c, newB, newC, laptop] = await add("a", "b", "c", "new-b", "new-c", "laptop");
  const printed = await a.run("steppe init -region us -servers 3");
  for (const server of [b, c]) await server.run(`steppe join ${tokenIn(printed, "server")}`);
  await laptop.run(`steppe login ${tokenIn(printed, "operator")} && steppe var put kept a=b`);
  await Promise.all([b.powerOff(), c.powerOff()]);

  await laptop.run("steppe machine remove b && steppe machine remove c");
  const token = tokenIn(await laptop.run("steppe machine token create -role server"), "server");
  await newB.run(`steppe join -name b ${token}`);
  await newC.run(`steppe join -name c ${token}`);
  expect(await eventually(() => laptop.run("steppe var get -item a kept"))).toContain("b");
});

test("a snapshot and the keyring restore a lost installation, and its node keeps its task", async () => {
  const [lost, fresh, node, laptop] = await add("lost", "fresh", "node", "laptop");
  await allowRawExec(node);
  const printed = await lost.run("steppe init -region us");
  await node.run(`steppe join ${tokenIn(printed, "node")}`);
  const before = await logIn(printed);
  await before(lost).variables.write("kept", ITEMS);
  await before(lost).jobs.register(sleeper("sleeper"));
  const task = await until("the task runs", async () => (await sleepersOn(node)) || undefined);
  await laptop.run(`steppe login ${tokenIn(await lost.run("steppe init"), "operator")}`);
  await laptop.run("steppe operator snapshot save us.snapshot");
  await lost.powerOff();

  const keyring = "/var/lib/steppe/server/keyring";
  cpSync(lost.path(keyring), fresh.path(keyring), { recursive: true });
  const again = await fresh.run("steppe init -region us");
  await laptop.run(`steppe login ${tokenIn(again, "operator")} && steppe operator snapshot restore us.snapshot`);
  await node.run(`steppe join -force ${tokenIn(again, "node")}`);
  const after = await logIn(await fresh.run("steppe init"));
  expect(await after(fresh).variables.get("kept")).toMatchObject(ITEMS);
  expect(await after(fresh).nodes.list()).toMatchObject([{ Name: "node", Status: "ready" }]);
  expect(await sleepersOn(node)).toBe(task);
});

test("a running node follows its only server to a new address, once its join is repeated", async () => {
  const [server, node] = await add("server", "node");
  await node.run(`steppe join ${tokenIn(await server.run("steppe init -region us"), "node")}`);
  const moved = server.address.replace(/\d+$/, "200");
  const printed = await server.run(
    `ip address flush dev eth0 && ip address add ${moved}/24 dev eth0 && steppe init -advertise ${moved}`,
  );
  await node.run(`steppe join ${tokenIn(printed, "node")}`);
  await server.run(`steppe login ${tokenIn(printed, "operator")}`);
  expect(await eventually(() => server.run("steppe node meta read -node-id $(steppe node status -quiet)"))).not.toBe(
    "",
  );
  expect(node.log().split("agent started")).toHaveLength(2);
});

test("a lone server that has lost its log says so", async () => {
  const [server] = await add("server");
  await server.run("steppe init -region us");
  await server.powerOff();
  await server.boot();
  expect(await server.attempt("rm /var/lib/steppe/server/log.db*; steppe init")).toEqual({
    code: 1,
    output: expect.stringContaining("log.db is missing or empty"),
  });
});

test("common mistakes are named: a second init, a mistyped address, a closed port, a command without a login", async () => {
  const [a, b, c] = await add("a", "b", "c");
  const token = tokenIn(await a.run("steppe init -region us -servers 3"), "server");
  await a.powerOff();
  await a.boot();
  expect(await a.run(`steppe join ${token}`)).toContain("is healthy");
  expect((await a.attempt("steppe node status")).output).toContain("steppe login TOKEN");

  expect(await b.run("steppe init -region us -advertise 10.255.0.1")).toContain("is not an address of this machine");
  expect((await b.attempt(`steppe join -force ${token}`)).output).toContain("its data cannot be merged");
  await b.powerOff();
  await b.boot();
  await b.run(`rm -r /var/lib/steppe; steppe join ${token}`);

  await c.run("iptables -A INPUT -p tcp -m multiport --ports 4648 -j DROP");
  const joined = c.run(`steppe join ${token} >join.log 2>&1`);
  await eventually(() => expect(c.read("~/join.log")).toContain(`${a.address}:4648 is unreachable`));
  await c.run("iptables -F");
  await joined;
});
