import type { AclReplicationStatus } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, printSection } from "../../output/print.ts";

export const status = apiCommand({
  usage: "acl replication status [options]",
  description: `Compares a region's access rules, namespaces and node pools with the authoritative region's.
  Exits with 2 if replication is paused or failing.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const replication = await api.call("GET /v1/acl/replication");
    if (!(await printFormatted(flags, replication))) printReplication(replication, "Pending Changes");
    return ["paused", "failing"].includes(replication.Status) ? 2 : 0;
  },
});

export const resume = apiCommand({
  usage: "acl replication resume -discard [options]",
  description: "Replaces a paused region's access rules, namespaces and node pools with the authoritative region's.",
  flags: {
    discard: flag.switch('Confirms the changes that "steppe acl replication status" lists. They cannot be undone.'),
  },
  async run({ api, flags }) {
    if (!flags.discard)
      throw new UsageError("-discard is needed: resuming deletes what the authoritative region lacks");
    printReplication(await api.call("PUT /v1/acl/replication/resume"), "Changes");
    return 0;
  },
});

function printReplication(it: AclReplicationStatus, heading: string): void {
  print(
    facts([
      ["Region", it.Region],
      ["Authoritative Region", it.AuthoritativeRegion],
      ["Status", it.Error === "" ? it.Status : `${it.Status}: ${it.Error}`],
      ["Revision", it.Revision],
    ]),
  );
  if (it.Changes?.length) printSection(heading, it.Changes.join("\n"));
}
