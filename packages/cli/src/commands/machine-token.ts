import { SECOND } from "@steppe/model/time";
import { apiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import { secondsOf } from "../duration.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, tableOf } from "../output/print.ts";
import { formatTime } from "../output/time.ts";
import { warnOfUnconfirmed } from "./machine.ts";

const ROLES = ["server", "node", "operator"] as const;
const USES_MAX = 2 ** 32 - 1;

export const create = apiCommand({
  usage: "machine token create -role ROLE [options]",
  description: `Creates a join token for the region, and prints the command that uses it. No server keeps the token, so
  it is shown only once. A server's token and an operator's give full control of all regions.`,
  flags: {
    role: flag.text("ROLE", 'What its holder becomes: "server", "node" or "operator". Required.'),
    ttl: flag.text("DURATION", "Lifetime of the token, such as 30m. Default: 24h for a node, otherwise 2h."),
    uses: flag.number(
      "COUNT",
      "How many times it can be used; 0 is any number. Default: 1 for an operator, otherwise 0.",
    ),
    ...FORMAT_FLAGS,
  },
  maxNames: 0,
  async run({ api, flags }) {
    const Role = ROLES.find((it) => it === flags.role);
    if (Role === undefined) throw new UsageError("-role must be server, node or operator");
    const { ttl, uses: Uses } = flags;
    if (Uses !== undefined && (!Number.isInteger(Uses) || Uses > USES_MAX))
      throw new UsageError(`-uses must be a whole number of at most ${USES_MAX}`);
    const TTL = ttl === undefined ? undefined : `${Math.round(secondsOf("ttl", ttl) * SECOND)}ns`;
    const made = await api.call("PUT /v1/join-token", { body: { Role, TTL, Uses } });
    if (await printFormatted(flags, made, "JoinTokenCreateResponse")) return 0;
    const { Token, Secret, Unconfirmed } = made;
    const uses = Token?.Uses === 1 ? "once" : `${Token?.Uses || "any number of"} times`;
    // Only the command goes to standard output, for `$(…)` and `-token-file`.
    process.stderr.write(
      `Token ${Token?.ID} of region ${Token?.Region} can be used ${uses}, until ${formatTime(Token?.ExpirationTime)}:\n`,
    );
    print(`steppe ${Role === "operator" ? "login" : "join"} ${Secret}`);
    warnOfUnconfirmed(Unconfirmed, "refuse the token");
    return 0;
  },
});

export const list = apiCommand({
  usage: "machine token list [options]",
  description: "Lists the join tokens of all regions, without their secrets.",
  flags: FORMAT_FLAGS,
  maxNames: 0,
  async run({ api, flags }) {
    const tokens = await api.call("GET /v1/join-tokens");
    if (await printFormatted(flags, tokens, { list: "JoinTokenStub" })) return 0;
    print(
      tableOf(tokens, [
        ["ID", (it) => it.ID],
        ["Role", (it) => it.Role],
        ["Region", (it) => it.Region],
        ["Status", (it) => it.Status],
        [
          "Used",
          ({ Role, Used, Uses }) => (Uses > 0 ? `${Used} of ${Uses}` : Role === "operator" ? "not counted" : Used),
        ],
        ["Expires", (it) => formatTime(it.ExpirationTime)],
      ]),
    );
    return 0;
  },
});

export const revoke = apiCommand({
  usage: "machine token revoke [options] ID",
  description: `Revokes a join token. ID is in "steppe machine token list". Machines that have joined with it stay, and
  so do logins.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [id, ...more] }) {
    if (!id || more.length > 0) throw new UsageError("exactly one ID is required");
    // A secret must not end up in a URL.
    if (!/^[0-9a-f]{8}$/.test(id)) throw new UsageError("ID has 8 characters: see `steppe machine token list`");
    const revocation = await api.call("DELETE /v1/join-token/{id}", { id });
    if (await printFormatted(flags, revocation, "JoinTokenRevokeResponse")) return 0;
    print(`Revoked token ${id}`);
    warnOfUnconfirmed(revocation.Unconfirmed, "still accept the token");
    return 0;
  },
});
