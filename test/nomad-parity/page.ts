// docs/reference/compatibility.md, made from the list of differences. `npm run docs` writes it.
import { join } from "node:path";
import { type Difference, INTENDED, KNOWN_FAULTS } from "./differences.ts";
import { NOMAD_VERSION } from "./systems.ts";

export const PAGE: string = join(import.meta.dirname, "../../docs/reference/compatibility.md");

const COLUMNS = ["subject", "Steppe", "Nomad"];

function cells({ subject, steppe, nomad, evidence }: Difference): string[] {
  return [evidence.length > 0 ? `${subject} ✓` : subject, steppe, nomad];
}

function table(columns: readonly string[], rows: readonly string[][]): string {
  return [columns, columns.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
}

export function compatibilityPage(): string {
  const intended = Object.entries(INTENDED).map(([heading, differences]) => {
    const rows = differences.map((it) => [...cells(it), it.reason]);
    return `### ${heading}\n\n${table([...COLUMNS, "why"], rows)}`;
  });
  return `# Compatibility

Steppe implements the HTTP API of Nomad 2.0.5, and publishes its own routes and schemas at \`/v1/openapi.json\`. This page
lists the known differences. [Move from Nomad](../start/move-from-nomad.md) covers the differences in operation and in the CLI.

The page is generated from the list that the [parity tests](../development/testing.md) use. ✓ marks a difference that those tests confirm
against a running Nomad ${NOMAD_VERSION}.

## Intended differences

${intended.join("\n\n")}

## Known faults and gaps

These differences are not intended and may be fixed, so do not rely on them.

${table(COLUMNS, KNOWN_FAULTS.map(cells))}

## Also worth knowing

- A pagination token identifies the next item, not a position. An item that exists for the whole time you page through a list
  is returned exactly once. See also the [limits](limits.md).
- The quota, Sentinel, license and recommendation routes respond with \`Nomad Enterprise only endpoint\`.
- The ID of a variable's lock is never shown in a list. With access control, only the lock's holder and management tokens can read it.
- Nomad's own web UI works if a proxy serves its files at \`/ui/\` and sends \`/v1/\` to Steppe. This is tested without access control.
- When a node drain reaches its deadline, unfinished batch allocations are stopped and not rescheduled. To rerun them, register
  the job again. To move them instead, run \`steppe alloc stop\` before the deadline.
- \`stop_on_client_after = "0s"\` in a \`disconnect\` block means never, as if it were not set: a node that is cut off keeps the
  allocation running. To stop it as soon as a heartbeat is overdue, set a short time such as \`"1s"\`. Nomad may treat 0 differently.
- An allocation that was told to stop becomes \`lost\` when its node goes down, and keeps the description of its stop. This
  includes those of a stopped system job, which Nomad leaves \`running\`.
- A change of \`affinity\` or \`spread\` updates allocations in place, and applies to later placements.
- The plan of a periodic or parameterized job shows the placements of a single launch.
- System jobs are updated through deployments. \`canary\` is a percentage of the allocations to replace, up to
  \`max_parallel\`, and \`stagger\` has no effect.
- A service instance is listed as long as it runs, even if its checks fail, unless the lookup
  [asks for passing instances](../using/services.md).
`;
}
