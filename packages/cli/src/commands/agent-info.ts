import { type Api, apiCommand } from "../api/connection.ts";
import { secondsOf } from "../duration.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print } from "../output/print.ts";

export const info = apiCommand({
  usage: "agent-info [options]",
  description: "Shows an agent's statistics. With -json, the output includes its configuration.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const self = await api.call("GET /v1/agent/self");
    if (await printFormatted(flags, self, { member: {} })) return 0;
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
  description: `Checks an agent's health, for monitoring systems such as Nagios.

  Exit codes: 0 healthy; 2 unhealthy or unreachable.`,
  flags: {
    "min-peers": flag.number("N", "Minimum number of other servers that a server must know in its region. Default: 0."),
    "min-servers": flag.number("N", "Minimum number of servers that a node agent must know. Default: 1."),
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
    return Number(raft.num_peers) < peersMin
      ? `known peers: ${raft.num_peers}, expected at least ${peersMin}`
      : undefined;
  }
  const { last_heartbeat: silence = "", heartbeat_ttl: ttl = "" } = client;
  if (secondsOf("last_heartbeat", silence) > secondsOf("heartbeat_ttl", ttl)) {
    return `the last heartbeat was ${silence} ago, longer than the heartbeat TTL of ${ttl}`;
  }
  const { length } = await api.call("GET /v1/agent/servers");
  return length < serversMin ? `known servers: ${length}, expected at least ${serversMin}` : undefined;
}
