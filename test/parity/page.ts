// docs/compatibility.md, made from the list of differences. Run this file to write it.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Difference, INTENDED, KNOWN_FAULTS } from "./differences.ts";
import { NOMAD_VERSION } from "./systems.ts";

const ROOT = join(import.meta.dirname, "../..");
export const PAGE: string = join(ROOT, "docs/compatibility.md");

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

Steppe serves the HTTP API of Nomad 2.0.5, and describes it at \`/v1/openapi.json\`. This page lists the differences. It is
generated from the list that the [parity tests](../test/parity/README.md) use; ✓ marks a difference that they observe
against Nomad ${NOMAD_VERSION}.

## Intended differences

${intended.join("\n\n")}

## Known faults and gaps

These are not intended, so do not rely on them.

${table(COLUMNS, KNOWN_FAULTS.map(cells))}

## Also worth knowing

- A page token names the next item, so whatever stays in a list is listed exactly once. See also the
  [limits](operations.md#limits).
- Quotas, Sentinel, the licence and recommendations answer \`Nomad Enterprise only endpoint\`.
- Only its holder and management tokens learn the ID of a variable's lock.
- A drain ends unfinished batch allocations at its deadline, for good. Register the job again to rerun them, or move them
  first by \`alloc stop\`.
- Plans of periodic and parameterized jobs show one launch.
- System jobs update by deployments: \`canary\` is a percentage of nodes, and \`stagger\` has no effect.
- Services are listed while they run, failing or not, unless a lookup [asks for passing ones](traffic.md).
`;
}

if (import.meta.main) {
  writeFileSync(PAGE, compatibilityPage());
  execFileSync(join(ROOT, "node_modules/.bin/biome"), ["format", "--write", PAGE], { cwd: ROOT });
}
