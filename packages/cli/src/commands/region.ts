import { apiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, table } from "../output/print.ts";

export const list = apiCommand({
  usage: "region list [options]",
  description: "Lists all known regions, including those that are stopped or cannot be reached.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const regions = await api.call("GET /v1/operator/regions");
    if (await printFormatted(flags, regions)) return 0;
    const rows = regions.map(({ Name, Reachable }) => [Name, Reachable ? "reachable" : "missing"]);
    print(table(["Name", "Status"], rows));
    return 0;
  },
});

export const remove = apiCommand({
  usage: "region remove [options] REGION",
  description: `Makes all servers forget a region that has no live server, so that it is no longer reported as missing.
  It is added again if one of its servers returns.`,
  flags: {},
  async run({ api, names }) {
    const [name] = names;
    if (name === undefined || names.length > 1) throw new UsageError("exactly one REGION is needed");
    await api.call("DELETE /v1/operator/region/{id}", { id: name });
    print(`Removed region "${name}"`);
    return 0;
  },
});
