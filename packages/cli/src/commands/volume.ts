import type { HostVolume, HostVolumeInput } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { findNode } from "../api/find.ts";
import type { Command } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { allocationTable } from "../output/allocations.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, shortId, tableOf } from "../output/print.ts";
import { formatSize } from "../output/size.ts";
import { readInput } from "../read-input.ts";

const TYPE_FLAGS = {
  type: flag.text("host", "Accepted for compatibility with Nomad; only host volumes are supported."),
};

export const create = writeCommand(
  "create",
  "Creates or updates a dynamic host volume from a specification file, using a plugin.",
);
export const register = writeCommand(
  "register",
  "Registers an existing directory on a node as a dynamic host volume, or updates the registration.",
);

function writeCommand(action: "create" | "register", description: string): Command {
  return apiCommand({
    usage: `volume ${action} [options] FILE|-`,
    description,
    flags: {
      id: flag.text("VOLUME", "Volume to update. Default: the id in the file."),
      detach: flag.switch("Accepted for compatibility with Nomad; the volume is ready when the command exits."),
      verbose: flag.switch("Show full IDs."),
    },
    maxNames: 1,
    async run({ api, flags, names: [file] }) {
      if (file === undefined) throw new UsageError("FILE is required");
      const { parseVolume } = await import("@steppe/jobspec/files");
      const given: HostVolumeInput = parseVolume(await readInput(file), file === "-" ? "standard input" : file);
      const { ID, Namespace } = flags.id === undefined ? given : await findVolume(api, flags.id);
      const { Volume } = await api.call(`PUT /v1/volume/host/${action}`, {
        body: { Volume: { ...given, ID, Namespace } },
      });
      if (Volume === null) throw new Error("the volume was deleted as soon as it was written");
      print(`==> ${action === "create" ? "Created" : "Registered"} host volume ${Volume.Name} with ID ${Volume.ID}`);
      print(volumeFacts(Volume, flags.verbose));
      return 0;
    },
  });
}

export const status = apiCommand({
  usage: "volume status [options] [VOLUME]",
  description: "Lists dynamic host volumes, or shows one. VOLUME is a name, an ID or an ID prefix.",
  flags: {
    node: flag.text("NODE", "List only volumes on this node."),
    "node-pool": flag.text("POOL", "List only volumes in this node pool."),
    short: flag.switch("Omit the volume's allocations."),
    verbose: flag.switch("Show full IDs."),
    ...TYPE_FLAGS,
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name !== undefined) {
      const { ID: id, Namespace: namespace } = await findVolume(api, name);
      const volume = await api.call("GET /v1/volume/host/{id}", { id, namespace });
      if (await printFormatted(flags, volume, "HostVolume")) return 0;
      print(volumeFacts(volume, true));
      const users = volume.Allocations ?? [];
      if (!flags.short)
        printSection("Allocations", users.length === 0 ? "No allocations placed" : allocationTable(users));
      return 0;
    }
    const node_id = flags.node && (await findNode(api, flags.node)).ID;
    const volumes = await api.call("GET /v1/volumes", {
      query: { type: "host", node_id, node_pool: flags["node-pool"] },
    });
    if (await printFormatted(flags, volumes, "HostVolumeStub")) return 0;
    const listed = tableOf(volumes, [
      ["Region", (it) => it.Region, api.connection.region === "*"],
      ["ID", (it) => shortId(it.ID, flags.verbose)],
      ["Name", (it) => it.Name],
      ["Namespace", (it) => it.Namespace],
      ["Plugin ID", (it) => it.PluginID],
      ["Node ID", (it) => shortId(it.NodeID, flags.verbose)],
      ["Node Pool", (it) => it.NodePool],
      ["State", (it) => it.State],
    ]);
    print(volumes.length === 0 ? "No dynamic host volumes" : listed);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "volume delete [options] VOLUME",
  description: `Deletes a dynamic host volume. VOLUME is an ID or an ID prefix. The data of a created volume is
  deleted; the data of a registered volume is kept.`,
  flags: TYPE_FLAGS,
  maxNames: 1,
  async run({ api, names: [prefix] }) {
    if (!prefix) throw new UsageError("VOLUME is required");
    const { ID: id, Namespace: namespace } = await findVolume(api, prefix, false);
    await api.call("DELETE /v1/volume/host/{id}", { id, namespace });
    print(`Successfully deleted volume "${id}"!`);
    return 0;
  },
});

async function findVolume(api: Api, name: string, byName = true): Promise<Pick<HostVolume, "ID" | "Namespace">> {
  const candidates = await api.call("GET /v1/volumes", { query: { type: "host" } });
  const [only, ...more] = candidates.filter(({ ID, Name }) => ID.startsWith(name) || (byName && Name === name));
  if (only === undefined) throw new Error(`no volume found with ${byName ? "name or " : ""}ID prefix "${name}"`);
  if (more.length > 0)
    throw new Error(`"${name}" matches ${more.length + 1} volumes; \`steppe volume status\` lists their IDs`);
  return only;
}

function volumeFacts(volume: HostVolume, verbose: boolean): string {
  return facts([
    ["ID", shortId(volume.ID, verbose)],
    ["Name", volume.Name],
    ["Namespace", volume.Namespace],
    ["Plugin ID", volume.PluginID],
    ["Node ID", shortId(volume.NodeID, verbose)],
    ["Node Pool", volume.NodePool],
    ["Capacity", formatSize(volume.CapacityBytes)],
    ["State", volume.State],
    ["Host Path", volume.HostPath],
  ]);
}
