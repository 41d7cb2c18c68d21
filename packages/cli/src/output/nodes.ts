import type { Connection, NodeListStub } from "@steppe/api-client";
import { shortId, tableOf } from "./print.ts";

/** `running` maps node IDs to counts of running allocations, and adds a column if given. */
export function nodeTable(
  nodes: readonly (NodeListStub & { readonly Region?: string })[],
  { region }: Connection,
  { verbose = false, os = false }: { readonly verbose?: boolean; readonly os?: boolean },
  running?: ReadonlyMap<string, number>,
): string {
  return tableOf(nodes, [
    ["Region", (it) => it.Region, region === "*"],
    ["ID", (it) => shortId(it.ID, verbose)],
    ["Node Pool", (it) => it.NodePool],
    ["DC", (it) => it.Datacenter],
    ["Name", (it) => it.Name],
    ["Class", (it) => it.NodeClass],
    ["OS", (it) => it.Attributes?.["os.name"], os],
    ["Address", (it) => it.Address, verbose],
    ["Version", (it) => it.Version, verbose],
    ["Drain", (it) => it.Drain],
    ["Eligibility", (it) => it.SchedulingEligibility],
    ["Status", (it) => it.Status],
    ["Running Allocs", (it) => running?.get(it.ID) ?? 0, running !== undefined],
  ]);
}
