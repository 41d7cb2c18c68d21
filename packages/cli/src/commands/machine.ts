import { apiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, shortId, tableOf } from "../output/print.ts";
import { formatWhen } from "../output/time.ts";

export const list = apiCommand({
  usage: "machine list [options]",
  description: `Lists the machines of all regions that were set up with "steppe init" or "steppe join", and those that
  were removed. "steppe server members" and "steppe node status" show which of them run.`,
  flags: {
    verbose: flag.switch("Show full IDs and times, and the token that each machine joined with."),
    ...FORMAT_FLAGS,
  },
  maxNames: 0,
  async run({ api, flags }) {
    const machines = await api.call("GET /v1/machines");
    if (await printFormatted(flags, machines, { list: "MachineStub" })) return 0;
    const { verbose } = flags;
    if (machines.length === 0) {
      print("No machines have joined with a token: this installation was set up by hand");
      return 0;
    }
    print(
      tableOf(machines, [
        ["ID", (it) => shortId(it.ID, verbose)],
        ["Name", (it) => it.Name],
        ["Region", (it) => it.Region],
        ["Role", (it) => it.Role],
        ["Address", (it) => it.Addresses?.Http],
        ["Token", (it) => it.TokenID, verbose],
        ["Joined", (it) => formatWhen(it.JoinTime, verbose)],
        [
          "Removed",
          (it) => (it.RemoveTime ? formatWhen(it.RemoveTime, verbose) : undefined),
          machines.some((it) => it.RemoveTime),
        ],
      ]),
    );
    return 0;
  },
});

export const remove = apiCommand({
  usage: "machine remove [options] MACHINE",
  description: `Removes a machine for good, and revokes the token that it joined with. MACHINE is its name, NAME.REGION,
  or the start of its ID. The other machines stop talking to it, and its allocations are replaced at once: to move them
  gently, drain its node first. It needs no quorum, and can be repeated.`,
  flags: {
    force: flag.switch("Remove a server even if it is its region's last, or the region has no majority without it."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [id, ...more] }) {
    if (!id || more.length > 0) throw new UsageError("exactly one MACHINE is required");
    const removal = await api.call("DELETE /v1/machine/{id}", { id, query: { force: flags.force } });
    if (await printFormatted(flags, removal, "MachineRemoveResponse")) return 0;
    const { Machine, RevokedTokenID, Unconfirmed } = removal;
    print(`Removed ${Machine?.Role} ${Machine?.Name}.${Machine?.Region} (${shortId(Machine?.ID)})`);
    if (RevokedTokenID !== "") print(`Revoked token ${RevokedTokenID}, with which it had joined`);
    warnOfUnconfirmed(Unconfirmed, "still accept the machine");
    return 0;
  },
});

/** `meanwhile` says what a server without the change may do. */
export function warnOfUnconfirmed(servers: readonly string[] | null, meanwhile: string): void {
  if (!servers?.length) return;
  const text = `Each gets the change by itself once it reaches another server, and may ${meanwhile} until then.`;
  process.stderr.write(`Not confirmed yet by ${servers.join(", ")}. ${text}\n`);
}
