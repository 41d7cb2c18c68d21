import type { NodeAgent } from "@steppe/node-agent";
import { expect, test } from "vitest";
import { agentControls, type ControlDeps } from "./agent-controls.ts";

test("the server list can be set both before and after the node agent is created", () => {
  const serverLists: (readonly string[])[] = [];
  const agent = {
    nodeId: "n",
    servers: () => serverLists.at(-1) ?? [],
    setServers: (addresses: readonly string[]) => void serverLists.push(addresses),
  };
  const parts = {
    config: { acl: {}, server: {}, client: { enabled: true, servers: ["a:1"] } },
    early: {},
    server: () => undefined,
  };
  const world: { client?: NodeAgent } = {};
  const controls = agentControls({ ...parts, client: () => world.client } as unknown as ControlDeps);
  expect(controls.client()?.servers()).toEqual(["a:1"]);
  controls.client()?.setServers(["b:1"]);
  expect(controls.client()?.servers()).toEqual(["b:1"]);
  expect(parts.early).toEqual({ addresses: ["b:1"] });
  world.client = agent as Partial<NodeAgent> as NodeAgent;
  controls.client()?.setServers(["c:1"]);
  expect(serverLists).toEqual([["c:1"]]);
});
