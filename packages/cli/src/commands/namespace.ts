import { existsSync } from "node:fs";
import type { Namespace } from "@steppe/proto";
import { type Api, ApiError } from "../api/api.ts";
import { AGENT_OPTIONS, readApiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import type { CommandBody } from "../commands.ts";
import { FORMAT_FLAGS, FORMAT_OPTIONS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { readInput } from "../read-input.ts";

export const list: CommandBody = {
  usage: `Usage: steppe namespace list [options]

  Lists namespaces.
${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags } = readApiCommand(args, FORMAT_FLAGS);
    const namespaces = await api.get<Namespace[]>("/v1/namespaces");
    if (await printFormatted(flags, namespaces)) return 0;
    const listed = tableOf(namespaces, [
      ["Name", (it) => it.Name],
      ["Description", (it) => it.Description],
    ]);
    print(listed);
    return 0;
  },
};

const APPLY_FLAGS = { description: "text", quota: "text", json: "switch" } as const;

export const apply: CommandBody = {
  usage: `Usage: steppe namespace apply [options] NAME
       steppe namespace apply [options] FILE|-

  Makes a namespace, or changes what is said of one: by its name, or by a file with name, description, meta, capabilities,
  node_pool_config.

  -description TEXT    What it is for.
  -json                The file is JSON as the API has it.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, APPLY_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("NAME is needed");
    const namespace =
      name === "-" || existsSync(name) ? await readFile(name, flags.json) : { Name: name, ...(await find(api, name)) };
    const { description: Description, quota: Quota } = flags;
    await api.put("/v1/namespace", {
      ...namespace,
      ...(Description !== undefined && { Description }),
      ...(Quota !== undefined && { Quota }),
    });
    print(`Successfully applied namespace "${namespace.Name}"!`);
    return 0;
  },
};

async function readFile(file: string, isJson: boolean): Promise<{ readonly Name?: unknown }> {
  const text = await readInput(file);
  const { parseNamespace } = await import("@steppe/job-files");
  return isJson ? JSON.parse(text) : parseNamespace(text, file);
}

async function find(api: Api, name: string): Promise<Namespace | undefined> {
  try {
    return await api.get<Namespace>(`/v1/namespace/${encodeURIComponent(name)}`);
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return undefined;
    throw error;
  }
}

export const status: CommandBody = {
  usage: `Usage: steppe namespace status [options] NAME

  Tells all of a namespace.
${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, FORMAT_FLAGS);
    const [name] = names;
    if (name === undefined) throw new UsageError("NAME is needed");
    const namespace = await api.get<Namespace>(`/v1/namespace/${encodeURIComponent(name)}`);
    if (await printFormatted(flags, namespace)) return 0;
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
};

export const inspect: CommandBody = {
  usage: `Usage: steppe namespace inspect [options] NAME

  Prints a namespace as JSON.

  -t TEMPLATE          By a Go template.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, { t: "text" });
    const [name] = names;
    if (name === undefined) throw new UsageError("NAME is needed");
    const namespace = await api.get<Namespace>(`/v1/namespace/${encodeURIComponent(name)}`);
    await printFormatted({ json: true, t: flags.t }, namespace);
    return 0;
  },
};

export const remove: CommandBody = {
  usage: `Usage: steppe namespace delete [options] NAME

  Deletes a namespace that has no jobs.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, names } = readApiCommand(args, {});
    const [name] = names;
    if (name === undefined) throw new UsageError("NAME is needed");
    await api.delete(`/v1/namespace/${encodeURIComponent(name)}`);
    print(`Successfully deleted namespace "${name}"!`);
    return 0;
  },
};
