// The first server dies at each step of `init`, and of the joins that make it a region of three.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { logIn, untilReplicated } from "./operator.ts";
import { type TestMachine, TestMachines, tokenIn } from "./test-machines.ts";

const HOOKED = `NODE_OPTIONS=--require=${join(import.meta.dirname, "crash-at-step.cjs")}`;
const INIT = "steppe init -region us -servers 3";
const hasCrashed = (machine: TestMachine) => existsSync(machine.path("~/crashed-at"));

/** Calls `attempt` with 1, 2, … until its machine gets through without a crash. Resolves with the steps before that. */
async function atEachStep(attempt: (machines: TestMachines, step: number) => Promise<TestMachine>): Promise<string[]> {
  const steps: string[] = [];
  for (;;) {
    await using machines = await TestMachines.open();
    const machine = await attempt(machines, steps.length + 1).catch((cause) => {
      throw new Error(`after the steps ${steps.join(", ")}: ${machines.logs()}`, { cause });
    });
    if (!hasCrashed(machine)) break;
    steps.push(machine.read("~/crashed-at"));
  }
  console.log(`crashed after each of ${steps.length} steps: ${steps.join(", ")}`);
  return steps;
}

async function reboot(machine: TestMachine): Promise<void> {
  await machine.powerOff();
  await machine.boot();
}

test("a repeat finishes an init", async () => {
  const steps = await atEachStep(async (machines, step) => {
    const server = await machines.add("server");
    server.write("~/steps-left", `${step}`);
    await server.attempt(`${HOOKED} ${INIT}`);
    await reboot(server);
    const at = await logIn(await server.run(INIT));
    await at(server).variables.write("works", { Items: { a: "b" } });
    return server;
  });
  expect(steps).toEqual(expect.arrayContaining(["roster", "/etc/steppe.d/00-machine.hcl"]));
});

test("a repeat finishes a join that was killed, with a token that the first attempt has spent", async () => {
  await using installation = await TestMachines.open();
  const server = await installation.add("server");
  const at = await logIn(await server.run("steppe init -region us"));
  let nodes = 0;
  const steps = await atEachStep(async (_, step) => {
    const node = await installation.add(`node-${++nodes}`);
    const { Secret } = await at(server).call("PUT /v1/join-token", { body: { Role: "node", Uses: 1 } });
    node.write("~/steps-left", `${step}`);
    await node.attempt(`${HOOKED} steppe join ${Secret}`);
    await reboot(node);
    await node.run(`steppe join ${Secret}`);
    await node.powerOff();
    return node;
  });
  expect(steps).toContain("/var/lib/steppe/machine/cert.pem");
  expect(await at(server).nodes.list()).toHaveLength(nodes);
});

test("the joins finish, and no write is lost, if the first server dies while it admits the others", async () => {
  const steps = await atEachStep(async (machines, step) => {
    const [a, b, c] = [await machines.add("a"), await machines.add("b"), await machines.add("c")];
    const printed = await a.run(`${HOOKED} ${INIT}`);
    const at = await logIn(printed);
    await at(a).variables.write("before", { Items: { a: "b" } });
    a.write("~/steps-left", `${step}`);
    const command = `steppe join ${tokenIn(printed, "server")}`;
    let isJoined = false;
    const joins = (async () => {
      for (const server of [b, c]) await server.run(command);
      isJoined = true;
    })();
    await Promise.race([joins, eventually(() => expect(isJoined || hasCrashed(a)).toBe(true))]);
    await a.attempt("rm -f steps-left");
    if (hasCrashed(a)) await reboot(a).then(() => a.startAgent());
    await joins;
    await untilReplicated(at(c));
    expect(await at(c).variables.get("before")).toMatchObject({ Items: { a: "b" } });
    return a;
  });
  expect(steps).toEqual(expect.arrayContaining(["roster", "/var/lib/steppe/server/log.db"]));
});
