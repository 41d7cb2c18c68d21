import { apiCommand } from "../api/connection.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print } from "../output/print.ts";

export const create = apiCommand({
  usage: "node intro create [options]",
  description: `Creates an introduction token, which admits a purged node, or a new one where servers require that.
  Save it as client/intro_token.jwt in the node agent's data directory.`,
  flags: {
    "node-name": flag.text(
      "NAME",
      "Restrict the token to the node with this name. Default: any node in the node pool.",
    ),
    "node-pool": flag.text("POOL", 'Node pool that the token is valid for. Default: "default".'),
    ttl: flag.text(
      "DURATION",
      "Lifetime of the token, such as 10m. Default: the servers' default_identity_ttl, 5m unless configured.",
    ),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const body = { TTL: flags.ttl, NodeName: flags["node-name"], NodePool: flags["node-pool"] };
    const made = await api.call("PUT /v1/acl/identity/client-introduction-token", { body });
    if (!(await printFormatted(flags, made))) print(`Successfully generated client introduction token:\n\n${made.JWT}`);
    return 0;
  },
});
