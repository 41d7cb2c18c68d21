import { apiCommand } from "../api/connection.ts";
import { flag } from "../flag.ts";

export const monitor = apiCommand({
  usage: "monitor [options]",
  description: "Follows the log of an agent, until it is interrupted.",
  flags: {
    "log-level": flag.text("LEVEL", "trace, debug, info, warn or error; info unless set."),
    "node-id": flag.text("ID", "Of that node's agent."),
    "server-id": flag.text("NAME", 'Of that server, or "leader".'),
    json: flag.switch("As JSON."),
  },
  async run({ api, flags }) {
    const query = {
      log_level: flags["log-level"] ?? "info",
      node_id: flags["node-id"],
      server_id: flags["server-id"],
      log_json: flags.json,
      plain: true,
    };
    const log = await api.stream("GET /v1/agent/monitor", { query });
    for await (const piece of log) process.stdout.write(piece);
    return 0;
  },
});
