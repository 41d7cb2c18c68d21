import type { Member } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, tableOf } from "../output/print.ts";

export const members = apiCommand({
  usage: "server members [options]",
  description: "Lists the servers of all regions, and who leads each.",
  flags: {
    verbose: flag.switch("All that they tell of themselves."),
    detailed: flag.switch("Same as -verbose."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const { Members } = await api.call("GET /v1/agent/members");
    const leaders = await leadersOf(api, [...new Set(Members.map(({ Tags }) => Tags.region ?? ""))]);
    const leads = ({ Addr, Tags }: Member) => leaders.has(`${Addr}:${Tags.port}`);
    const tagged = Members.map((it) => ({ ...it, Tags: { ...it.Tags, Leader: String(leads(it)) } }));
    if (await printFormatted(flags, tagged)) return 0;
    const listed = tableOf(Members, [
      ["Name", (it) => it.Name],
      ["Address", (it) => it.Addr],
      ["Port", (it) => it.Port],
      ["Status", (it) => it.Status],
      ["Leader", leads],
      ["Raft Version", (it) => it.Tags.raft_vsn],
      ["Build", (it) => it.Tags.build],
      ["Datacenter", (it) => it.Tags.dc],
      ["Region", (it) => it.Tags.region],
      [
        "Tags",
        (it) =>
          Object.entries(it.Tags)
            .map(([name, value]) => `${name}=${value}`)
            .join(","),
        flags.verbose || flags.detailed,
      ],
    ]);
    print(listed);
    return 0;
  },
});

/** Addresses of those that lead. A region that cannot be reached has none. */
async function leadersOf(api: Api, regions: readonly string[]): Promise<ReadonlySet<string>> {
  const ask = (region: string) =>
    api
      .with({ region })
      .call("GET /v1/status/leader")
      .catch(() => "");
  return new Set(await Promise.all(regions.map(ask)));
}
