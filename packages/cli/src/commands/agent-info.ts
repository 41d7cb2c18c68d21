import { type Api, apiCommand } from "../api/connection.ts";
import { secondsOf } from "../duration.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print } from "../output/print.ts";

export const info = apiCommand({
  usage: "agent-info [options]",
  description: "Shows the statistics of an agent; with -json also its configuration.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const self = await api.call("GET /v1/agent/self");
    if (await printFormatted(flags, self)) return 0;
    for (const [name, values] of Object.entries(self.stats).sort(([a], [b]) => (a < b ? -1 : 1))) {
      print(
        [
          name,
          ...Object.entries(values)
            .map(([key, value]) => `  ${key} = ${value}`)
            .sort(),
        ].join("\n"),
      );
    }
    return 0;
  },
});

export const check = apiCommand({
  usage: "check [options]",
  description: "Checks an agent's health for Nagios and the like. Exits with 0 if it is healthy, and with 2 if not.",
  flags: {
    "min-peers": flag.number("N", "How many other servers a server must know in its region. Default: 0."),
    "min-servers": flag.number("N", "How many servers a node agent must know. Default: 1."),
  },
  async run({ api, flags: { "min-peers": peers = 0, "min-servers": servers = 1 } }) {
    const problem = await problemOf(api, peers, servers).catch(({ message }: Error) => message);
    if (problem !== undefined) print(problem);
    return problem === undefined ? 0 : 2;
  },
});

async function problemOf(api: Api, peersMin: number, serversMin: number): Promise<string | undefined> {
  const { raft, client = {} } = (await api.call("GET /v1/agent/self")).stats;
  if (raft !== undefined) {
    return Number(raft.num_peers) < peersMin ? `${raft.num_peers} peers are known, fewer than ${peersMin}` : undefined;
  }
  const { last_heartbeat: silence = "", heartbeat_ttl: ttl = "" } = client;
  if (secondsOf("last_heartbeat", silence) > secondsOf("heartbeat_ttl", ttl)) {
    return `the last heartbeat was ${silence} ago, and its TTL is ${ttl}`;
  }
  const { length } = await api.call("GET /v1/agent/servers");
  return length < serversMin ? `${length} servers are known, fewer than ${serversMin}` : undefined;
}
