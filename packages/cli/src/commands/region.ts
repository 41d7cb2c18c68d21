import { AGENT_OPTIONS, readApiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import type { CommandBody } from "../commands.ts";
import { FORMAT_FLAGS, FORMAT_OPTIONS, printFormatted } from "../output/formatted.ts";
import { print, table } from "../output/print.ts";

export const list: CommandBody = {
  usage: `Usage: steppe region list [options]

  Lists all known regions, including those that are stopped or cannot be reached.

${FORMAT_OPTIONS}
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags } = readApiCommand(args, FORMAT_FLAGS);
    const regions = await api.get<{ Name: string; Reachable: boolean }[]>("/v1/operator/regions");
    if (await printFormatted(flags, regions)) return 0;
    const rows = regions.map(({ Name, Reachable }) => [Name, Reachable ? "reachable" : "missing"]);
    print(table(["Name", "Status"], rows));
    return 0;
  },
};

export const remove: CommandBody = {
  usage: `Usage: steppe region remove [options] REGION

  Makes all servers forget a region that has no live server, so that it is no longer reported as missing.
  It is added again if one of its servers returns.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, names } = readApiCommand(args, {});
    const [name] = names;
    if (name === undefined || names.length > 1) throw new UsageError("exactly one REGION is needed");
    await api.delete(`/v1/operator/region/${encodeURIComponent(name)}`);
    print(`Removed region "${name}"`);
    return 0;
  },
};
