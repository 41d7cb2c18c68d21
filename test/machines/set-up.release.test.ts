// How `steppe init` and `steppe join` start, keep and restart an agent where there is no systemd.
import { existsSync } from "node:fs";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, expect, test } from "vitest";
import { type TestMachine, TestMachines, tokenIn } from "./test-machines.ts";

const machines = await TestMachines.open();
afterAll(() => machines.close());

const pidOf = (machine: TestMachine) => machine.read("/var/lib/steppe/agent.pid").trim();
const starts = (machine: TestMachine) => machine.log().split('"starting agent"').length - 1;

test("a repeat leaves a running agent alone, starts a dead one, and restarts one whose set-up has changed", async () => {
  const server = await machines.add("repeated");
  const first = await server.run("steppe init -region us");
  expect(first).toMatch(/steppe login steppe-operator-.*Starting the agent.*The agent is healthy/s);
  const again = await server.run("steppe init");
  expect(tokenIn(again, "node")).not.toBe(tokenIn(first, "node"));
  expect(starts(server)).toBe(1);

  await server.powerOff();
  await server.boot();
  await server.run(`sleep 1000 >/dev/null 2>&1 & echo $! >/var/lib/steppe/agent.pid`);
  expect(await server.run("steppe init")).toContain("The agent is healthy");
  expect(starts(server)).toBe(2);

  await server.run("steppe init -client -no-start");
  expect(starts(server)).toBe(2);
  expect(await server.run("steppe init")).toMatch(/Stopping the agent.*The agent is healthy/s);
  expect(await server.run("steppe init -force")).toMatch(/Stopping the agent.*The agent is healthy/s);
  expect(starts(server)).toBe(4);
  await server.powerOff();
});

test("an agent that the operator has started is the only one", async () => {
  const server = await machines.add("by-hand");
  const [command] = /steppe agent .*/.exec(await server.run("steppe init -region us -no-start")) ?? [];
  await server.run(`${command} >agent.log 2>&1 &`);
  await eventually(() => expect(server.read("~/agent.log")).toContain("agent started"));
  expect(await server.run("steppe init")).toContain("this command did not start it. It is left as it is");
  expect(await server.run("steppe init -force")).toContain("Restart it");
  expect(server.log()).toBe("");
  await server.powerOff();
});

test("no token reaches an agent's environment or log, and a cut holds until it is healed", async () => {
  const [server, node] = [await machines.add("server"), await machines.add("node")];
  const token = tokenIn(await server.run("steppe init -region us"), "node");
  await node.run(`STEPPE_JOIN_TOKEN=${token} SUDO_COMMAND="steppe join ${token}" KEPT=yes steppe join`);
  const environment = await node.run(`cat /proc/${pidOf(node)}/environ /proc/${pidOf(node)}/cmdline`);
  expect(environment).toContain("KEPT=yes");
  expect(environment + node.log() + server.log()).not.toMatch(/steppe-(server|node|operator)-/);
  expect(await node.connections()).toContainEqual(expect.objectContaining({ remote: `${server.address}:4647` }));

  const ask = `curl -s -m 2 --cacert /var/lib/steppe/machine/ca.pem https://${server.address}:4646/v1/agent/health`;
  node.cut(server);
  await node.powerOff();
  await node.boot();
  expect(await node.attempt(ask)).toMatchObject({ code: 28 });
  server.heal();
  await node.run(ask);
  await Promise.all([server.powerOff(), node.powerOff()]);
});

test("a failed start shows the tokens and the agent's error, and a repeat finishes the set-up", async () => {
  const server = await machines.add("taken");
  await server.run(
    `node -e 'http.createServer((_, it) => it.end("{}")).listen(4646)' >/dev/null 2>&1 & echo $! >other`,
  );
  await eventually(() => server.run("curl -s 127.0.0.1:4646"));
  expect(await server.attempt("steppe init -region us")).toEqual({
    code: 1,
    output: expect.stringMatching(/steppe-server-.*the agent has stopped.*EADDRINUSE/s),
  });
  expect(await server.run("kill $(cat other); steppe init")).toContain("The agent is healthy");
  await server.powerOff();
});

test("a user without permission is told what to do, and Nomad's `init` still writes a job", async () => {
  const machine = await machines.add("user");
  const asUser = "setpriv --reuid 65534 --inh-caps +dac_read_search --ambient-caps +dac_read_search";
  expect(await machine.attempt(`${asUser} steppe init -region us`)).toEqual({
    code: 1,
    output: expect.stringMatching(/no permission for \/etc\/steppe.d: use sudo, or .* -config and -data-dir/),
  });
  await machine.run("steppe init && steppe init -short other.hcl");
  expect(["~/example.nomad.hcl", "~/other.hcl", "/etc/steppe.d"].map((it) => existsSync(machine.path(it)))).toEqual([
    true,
    true,
    false,
  ]);
  await machine.run("steppe init -region us -no-start");
  expect((await machine.attempt(`${asUser} steppe init`)).output).toContain("use sudo");
});

test("the last server's join waits for a replicated region, and `init` prints tokens without a quorum", async () => {
  const [a, b, c] = [await machines.add("a"), await machines.add("b"), await machines.add("c")];
  const token = tokenIn(await a.run("steppe init -region us -servers 3"), "server");
  expect(await b.run(`steppe join ${token}`)).toMatch(/needs 1 more server\..*waits for the region's other servers/s);
  expect(await c.run(`steppe join ${token}`)).toContain("The agent is healthy");
  await Promise.all([a, b, c].map((it) => it.powerOff()));
  await c.boot();
  expect(await c.run("steppe init")).toMatch(/steppe login .*runs, but is not healthy/s);
});

test("a first server says at once that its region will lack nats-server", async () => {
  const server = await machines.add("no-nats");
  expect(await server.run("NATS_SERVER= steppe init -region us -servers 3")).toContain(
    "several servers needs nats-server",
  );
});
