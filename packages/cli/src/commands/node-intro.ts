import { apiCommand } from "../api/connection.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print } from "../output/print.ts";

export const create = apiCommand({
  usage: "node intro create [options]",
  description: `Makes a token that introduces a new node to servers that ask for one. Put it into the file
  client/intro_token.jwt in the node agent's data directory.`,
  flags: {
    "node-name": flag.text("NAME", "The only node it is for; any of the pool unless set."),
    "node-pool": flag.text("NAME", '"default" unless set.'),
    ttl: flag.text("SPAN", "How long it is valid, as in 10m."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const body = { TTL: flags.ttl, NodeName: flags["node-name"], NodePool: flags["node-pool"] };
    const made = await api.call("PUT /v1/acl/identity/client-introduction-token", { body });
    if (!(await printFormatted(flags, made))) print(`Successfully generated client introduction token:\n\n${made.JWT}`);
    return 0;
  },
});
