import { setTimeout as sleep } from "node:timers/promises";
import type { AgentMember } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, tableOf } from "../output/print.ts";

/**
 * How long `force-leave` waits for a server to be listed as failed. A server that has just died is still listed as
 * alive for five seconds.
 */
const FAILED_AFTER_MS = 6000;
const POLL_MS = 250;

export const members = apiCommand({
  usage: "server members [options]",
  description: "Lists the servers of all regions, and shows the leader of each region.",
  flags: {
    verbose: flag.switch("Also show each server's tags."),
    detailed: flag.switch("Same as -verbose."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const { Members } = await api.call("GET /v1/agent/members");
    const leaders = await leadersOf(api, [...new Set(Members.map(({ Tags }) => Tags.region ?? ""))]);
    const leads = ({ Addr, Tags }: AgentMember) => leaders.has(`${Addr}:${Tags.port}`);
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

export const forceLeave = apiCommand({
  usage: "server force-leave [options] SERVER",
  description: `Marks a failed server as left, on all servers. SERVER is its name in "steppe server members". Autopilot
  then removes it from the region's NATS cluster, once enough other servers run. It rejoins if it returns.`,
  flags: { prune: flag.switch("Also remove the server from the member list.") },
  async run({ api, flags, names: [node, ...more] }) {
    if (node === undefined || more.length > 0) throw new UsageError("exactly one SERVER is required");
    const find = async () => (await api.call("GET /v1/agent/members")).Members.find(({ Name }) => Name === node);
    let member = await find();
    for (let waitedMs = 0; member?.Status === "alive" && waitedMs < FAILED_AFTER_MS; waitedMs += POLL_MS) {
      await sleep(POLL_MS);
      member = await find();
    }
    if (member === undefined)
      throw new Error(`server "${node}" not found; \`steppe server members\` lists the servers`);
    if (member.Status === "alive") throw new Error(`server "${node}" is alive; stop it first`);
    await api.call("PUT /v1/agent/force-leave", { query: { node, prune: flags.prune } });
    return 0;
  },
});

/** The addresses of the regions' leaders. An unreachable region is treated as having no leader. */
async function leadersOf(api: Api, regions: readonly string[]): Promise<ReadonlySet<string>> {
  const ask = (region: string) =>
    api
      .with({ region })
      .call("GET /v1/status/leader")
      .catch(() => "");
  return new Set(await Promise.all(regions.map(ask)));
}

export const join = apiCommand({
  usage: "server join [options] ADDRESS …",
  description: `Joins the server at -address to other servers. Each ADDRESS is the gRPC address of a server of any
  region, or its gossip address. A gossip port other than 4648 works only within a replicated region.`,
  flags: {},
  async run({ api, names }) {
    if (names.length === 0) throw new UsageError("ADDRESS is required");
    const { num_joined, error } = await api.call("PUT /v1/agent/join", { query: { address: names } });
    if (num_joined === 0) throw new Error(`failed to join any server: ${error}`);
    print(`Joined ${num_joined} servers successfully`);
    return 0;
  },
});
