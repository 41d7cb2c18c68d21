// Nodes and servers outlive every address in their configuration files, which are never edited.
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { logged, startAll, untilHealthy } from "./replicated.ts";

const rpc = ({ ports }: Machine) => `127.0.0.1:${ports.rpc}`;
const get = async ({ http }: Machine, path: string) => (await call("GET", `${http}/v1/${path}`)).body;

function configureNode(node: Machine, server: Machine): void {
  const client = `client {\nenabled = true\nservers = ["${rpc(server)}"]\n}`;
  node.configure("global", 1, [], `server { enabled = false }\n${client}`);
}

test("a node and another region restart after the only server that they list was replaced", async () => {
  await using machines = new Machines();
  const [first, second, third] = await machines.three();
  const [fourth, eu, node, other] = await Promise.all([
    machines.add("global-4"),
    machines.add("eu-1"),
    machines.add("node"),
    machines.add("other"),
  ]);
  eu.configure("eu", 1, [], `server { join = ["${rpc(first)}"] }`);
  configureNode(node, first);
  await startAll([first, second, third, eu, node]);
  // The first server may not have known the others when the node registered.
  await eventually(async () => expect(await get(node, "agent/servers")).toHaveLength(3));

  fourth.configure("global", 3, [second]);
  await fourth.start();
  await first.crash();
  const servers = [second, third, fourth];
  await untilHealthy(servers);
  await eventually(async () => expect(await get(node, "agent/servers")).toContain(rpc(fourth)));
  await eventually(async () => expect(await get(fourth, "regions")).toEqual(["eu", "global"]));

  await node.crash();
  for (const machine of [eu, ...servers]) await machine.stop();
  await startAll([...servers, eu, node]);
  await logged(node, "registered");
  for (const machine of [eu, ...servers])
    await eventually(async () => expect(await get(machine, "regions")).toEqual(["eu", "global"]));

  // A node that is pointed at another cluster waits for it, although its former servers run.
  other.configure("global", 1, []);
  await node.stop();
  configureNode(node, other);
  await node.launch();
  const attempts = () => node.process.lines.map(({ msg }) => msg).filter((it) => it.includes("regist"));
  await eventually(() => expect(attempts().length > 1).toBe(true));
  expect(attempts()).not.toContain("registered");
  await other.start();
  await eventually(async () => expect(await get(other, "nodes")).toHaveLength(1));
});
