import type { AclReplicationStatus } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, printSection } from "../../output/print.ts";

export const status = apiCommand({
  usage: "acl replication status [options]",
  description: `Shows the status of replication from the authoritative region, and how this region's ACL objects,
  namespaces and node pools differ from it.

  Exit codes: 0 no problem; 1 error; 2 replication is paused or failing.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const replication = await api.call("GET /v1/acl/replication");
    if (!(await printFormatted(flags, replication, "AclReplicationStatus")))
      printReplication(replication, "Pending Changes");
    return ["paused", "failing"].includes(replication.Status) ? 2 : 0;
  },
});

export const resume = apiCommand({
  usage: "acl replication resume -discard [options]",
  description: `Resumes paused replication by replacing this region's ACL objects, namespaces and node pools with
  those of the authoritative region.`,
  flags: {
    discard: flag.switch(
      'Confirm the changes that "steppe acl replication status" lists. They cannot be undone. Required.',
    ),
  },
  async run({ api, flags }) {
    if (!flags.discard)
      throw new UsageError(
        "-discard is required: resuming deletes objects that the authoritative region does not have",
      );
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
