import type { NodeMetadata } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { findNode } from "../api/find.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection } from "../output/print.ts";

const NODE_FLAGS = {
  "node-id": flag.text("NODE", "ID or ID prefix of the node. Default: the node of the agent at -address."),
};

const idOf = async (api: Api, name: string | undefined): Promise<string> =>
  name ? (await findNode(api, name)).ID : "";

export const applyMeta = apiCommand({
  usage: "node meta apply [options] [KEY=VALUE …]",
  description: "Sets a node's dynamic metadata. It persists across restarts of the node agent.",
  flags: {
    unset: flag.list("KEY", "Remove this key, even if it is set in the configuration; repeatable."),
    ...NODE_FLAGS,
  },
  async run({ api, flags, names }) {
    if (names.length + flags.unset.length === 0) throw new UsageError("KEY=VALUE or -unset is required");
    const set = names.map((it) => [it.split("=", 1)[0], it.replace(/^[^=]*=?/, "")]);
    const Meta = Object.fromEntries([...set, ...flags.unset.map((key) => [key, null])]);
    const NodeID = await idOf(api, flags["node-id"]);
    await api.call("POST /v1/client/metadata", { body: { NodeID, Meta }, query: { node_id: NodeID } });
    return 0;
  },
});

export const readMeta = apiCommand({
  usage: "node meta read [options]",
  description: `Shows a node's effective metadata, its dynamic metadata, and the static metadata from its
  configuration.`,
  flags: { ...NODE_FLAGS, ...FORMAT_FLAGS },
  async run({ api, flags }) {
    const meta = await api.call("GET /v1/client/metadata", { query: { node_id: await idOf(api, flags["node-id"]) } });
    if (await printFormatted(flags, meta, { Meta: "map", Dynamic: "map", Static: "map" })) return 0;
    const listed = (values: NodeMetadata["Dynamic"]) =>
      facts(
        Object.entries(values ?? {})
          .map(([key, value]) => [key, value ?? "<unset>"] as const)
          .sort(),
      );
    print(`All Meta\n${listed(meta.Meta)}`);
    printSection("Dynamic Meta", listed(meta.Dynamic));
    printSection("Static Meta", listed(meta.Static));
    return 0;
  },
});

export const config = apiCommand({
  usage: "node config -servers [options]\nnode config -update-servers [options] ADDRESS …",
  description: "Lists or replaces the servers that a node agent connects to.",
  flags: {
    servers: flag.switch("List the server addresses."),
    "update-servers": flag.switch(
      "Replace the server addresses. After a restart, the agent tries client.servers first again.",
    ),
  },
  async run({ api, flags, names }) {
    if (flags.servers) print((await api.call("GET /v1/agent/servers")).join("\n"));
    else if (flags["update-servers"] && names.length > 0) {
      await api.call("PUT /v1/agent/servers", { query: { address: names } });
      print("Updated server list");
    } else throw new UsageError("either -servers, or -update-servers with at least one ADDRESS, is required");
    return 0;
  },
});
