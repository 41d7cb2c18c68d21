import { readFrames } from "@steppe/api-client";
import { apiCommand } from "../api/connection.ts";
import { flag } from "../flag.ts";

export const monitor = apiCommand({
  usage: "monitor [options]",
  description: "Streams an agent's log until interrupted.",
  flags: {
    "log-level": flag.text("LEVEL", "Log level: trace, debug, info, warn or error. Default: info."),
    "node-id": flag.text("NODE", "Stream the log of this node. Default: the agent at -address."),
    "server-id": flag.text("NAME", 'Stream the log of this server, or of "leader".'),
    json: flag.switch("Print log lines as JSON."),
  },
  async run({ api, flags }) {
    const query = {
      log_level: flags["log-level"] ?? "info",
      node_id: flags["node-id"],
      server_id: flags["server-id"],
      log_json: flags.json,
    };
    const log = await api.stream("GET /v1/agent/monitor", { query });
    for await (const { Data } of readFrames(log)) process.stdout.write(Data);
    throw new Error("the agent has ended the stream of its log");
  },
});
