import { NodeAgentsDefinition } from "@steppe/proto";
import type { NodeAgentsService, PeerCall } from "@steppe/rpc";
import { expect, test } from "vitest";
import { asOwnNodeOnly } from "./own-node.ts";

const METHODS = Object.keys(NodeAgentsDefinition.methods);
const service = asOwnNodeOnly(
  Object.fromEntries(METHODS.map((name) => [name, () => "served"])) as unknown as NodeAgentsService,
);

test.each(Object.entries(NodeAgentsDefinition.methods))(
  "%s is only for the machine's own node",
  async (name, { requestType }) => {
    const callAs = async (id: string, machineId?: string) => {
      const Node = { ID: id, NodeID: id };
      const call: Partial<PeerCall> = { names: [{ role: "client", region: "us", ...(machineId && { machineId }) }] };
      return await Reflect.get(service, name)(
        requestType.create({ Node, Nodes: [{ ID: "own", NodeID: "own" }, Node] }),
        call,
      );
    };
    expect(await callAs("own", "own")).toBe("served");
    await expect(callAs("other", "own")).rejects.toThrow("machine own may act only as its own node, not as node other");
    // A certificate that was made by hand names no machine.
    expect(await callAs("other")).toBe("served");
  },
);
