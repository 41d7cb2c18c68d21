import { existsSync } from "node:fs";
import { ignoreStatus, type Namespace, type NamespaceInput } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { queueableCommand } from "../api/queue.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, newestFirst, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { parseJson, readInput } from "../read-input.ts";

export const list = apiCommand({
  usage: "namespace list [options]",
  description: "Lists namespaces.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const namespaces = await api.call("GET /v1/namespaces");
    if (await printFormatted(flags, newestFirst(namespaces), "Namespace")) return 0;
    const listed = tableOf(namespaces, [
      ["Name", (it) => it.Name],
      ["Description", (it) => it.Description],
    ]);
    print(listed);
    return 0;
  },
});

export const apply = queueableCommand({
  usage: "namespace apply [options] NAMESPACE\nnamespace apply [options] FILE|-",
  description: `Creates or updates a namespace, by name or from a specification file. The file may set name,
  description, meta, capabilities, node_pool_config, required_extra_claims and optional_extra_claims.`,
  flags: {
    description: flag.text("TEXT", "Description of the namespace."),
    json: flag.switch("Parse the file as JSON, in the format of the HTTP API."),
    quota: flag.text("NAME", "Name of a quota to store with the namespace."),
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("NAMESPACE is required");
    // No namespace has a dot or a slash in its name.
    const isFile = name === "-" || /[./]/.test(name) || existsSync(name);
    const namespace = isFile ? await readFile(name, flags.json) : { Name: name, ...(await find(api, name)) };
    const { description: Description, quota: Quota } = flags;
    const body = {
      ...namespace,
      ...(Description !== undefined && { Description }),
      ...(Quota !== undefined && { Quota }),
    };
    await api.call("PUT /v1/namespace", { body });
    print(`Successfully applied namespace "${namespace.Name}"!`);
    return 0;
  },
});

async function readFile(file: string, isJson: boolean): Promise<NamespaceInput> {
  const text = await readInput(file);
  const { parseNamespace } = await import("@steppe/jobspec/files");
  return isJson ? await parseJson(text, file) : parseNamespace(text, file);
}

async function find(api: Api, name: string): Promise<Namespace | undefined> {
  return await api.call("GET /v1/namespace/{id}", { id: name }).catch(ignoreStatus(404));
}

export const status = apiCommand({
  usage: "namespace status [options] NAMESPACE",
  description: "Shows a namespace.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("NAMESPACE is required");
    const namespace = await api.call("GET /v1/namespace/{id}", { id: name });
    if (await printFormatted(flags, namespace, "Namespace")) return 0;
    const { Capabilities: may, NodePoolConfiguration: pools } = namespace;
    const list = (names: readonly string[] | null | undefined, otherwise = "") => names?.join(",") || otherwise;
    const about = facts([
      ["Name", namespace.Name],
      ["Description", namespace.Description],
      ["Quota", namespace.Quota],
      ["Enabled Drivers", list(may?.EnabledTaskDrivers, "*")],
      ["Disabled Drivers", list(may?.DisabledTaskDrivers)],
      ["Enabled Network Modes", list(may?.EnabledNetworkModes, "*")],
      ["Disabled Network Modes", list(may?.DisabledNetworkModes)],
    ]);
    print(about);
    const meta = Object.entries(namespace.Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
    if (meta.length > 0) printSection("Metadata", facts(meta));
    if (pools) {
      const configuration = facts([
        ["Default", pools.Default],
        ["Allowed", list(pools.Allowed)],
        ["Denied", list(pools.Denied)],
      ]);
      printSection("Node Pool Configuration", configuration);
    }
    return 0;
  },
});

export const inspect = apiCommand({
  usage: "namespace inspect [options] NAMESPACE",
  description: "Prints a namespace as JSON.",
  flags: { t: flag.text("TEMPLATE", "Format the output with a Go template.") },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("NAMESPACE is required");
    const namespace = await api.call("GET /v1/namespace/{id}", { id: name });
    await printFormatted({ json: true, t: flags.t }, namespace, "Namespace");
    return 0;
  },
});

export const remove = queueableCommand({
  usage: "namespace delete [options] NAMESPACE",
  description: "Deletes a namespace that has no jobs.",
  flags: {},
  async run({ api, names: [name] }) {
    if (name === undefined) throw new UsageError("NAMESPACE is required");
    await api.call("DELETE /v1/namespace/{id}", { id: name });
    print(`Successfully deleted namespace "${name}"!`);
    return 0;
  },
});
