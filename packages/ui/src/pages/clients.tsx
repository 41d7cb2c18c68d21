import type { NodeListStub } from "@steppe/api-client";
import { address, choose, to } from "../address.ts";
import { read } from "../api/read.ts";
import { EVERYWHERE } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { filterOf } from "../filter.ts";
import { Choice } from "../parts/choice.tsx";
import { Copied } from "../parts/copied.tsx";
import { Missing } from "../parts/missing.tsx";
import { NodeState, RegionDrains } from "../parts/node-state.tsx";
import { PageButtons, usePages } from "../parts/pages.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";
import { Search } from "../parts/search.tsx";
import { Table } from "../parts/table.tsx";

/** Nodes of all regions. */
export function Clients() {
  const { query } = address.value;
  const [region, search, status] = [query.get("region") ?? "", query.get("search") ?? "", query.get("status") ?? ""];
  const state = status === "ineligible" ? { SchedulingEligibility: status } : { Status: status };
  const filter = filterOf({ "Name contains": search, ...state });
  const key = `clients ${region} ${filter}`;
  const pages = usePages(key);
  const options = { filter, per_page: 50, next_token: pages.token };
  const loaded = useLoaded(
    `${key} ${pages.token}`,
    (signal) => read("GET /v1/nodes", { region: region || EVERYWHERE, query: options, signal }),
    { region: region || undefined, topics: ["Node"] },
  );
  const { body = [], nextToken = "", missing } = loaded.value ?? {};
  return (
    <>
      <h1>Nodes</h1>
      <search class="filters">
        <Search label="Search nodes by name" value={search} onChange={(it) => choose({ search: it })} />
        <RegionChoice names={useRegionNames()} value={region} />
        <Choice
          label="Status"
          all="any status"
          options={["ready", "down", "initializing", "disconnected", "ineligible"]}
          value={status}
          name="status"
        />
      </search>
      <section class="card" aria-label="Nodes">
        <Problem of={loaded} what="the nodes" />
        <Missing regions={missing} />
        <Copied region={region || EVERYWHERE} />
        <RegionDrains regions={[...new Set(body.map((node) => node.Region ?? region))]} />
        {loaded.value && body.length === 0 && <p class="faint">No nodes found.</p>}
        {body.length > 0 && (
          <Table heads={["Node", "Region", "Status", "Datacenter", "Node pool", "Class", "Drivers"]}>
            {body.map((node) => (
              <tr key={node.ID}>
                <td>
                  <a href={to(["clients", node.ID], { region: node.Region ?? region })}>{node.Name}</a>{" "}
                  <code class="faint">{node.ID.slice(0, 8)}</code>
                </td>
                <td>{node.Region ?? region}</td>
                <td>
                  <NodeState region={node.Region ?? region} node={node} />
                </td>
                <td>{node.Datacenter}</td>
                <td>{node.NodePool}</td>
                <td>{node.NodeClass}</td>
                <td>{healthyDrivers(node.Drivers)}</td>
              </tr>
            ))}
          </Table>
        )}
        <PageButtons pages={pages} nextToken={nextToken} what="the nodes" />
      </section>
    </>
  );
}

export function healthyDrivers(drivers: NodeListStub["Drivers"]): string {
  return Object.entries(drivers ?? {})
    .flatMap(([name, info]) => (info?.Healthy ? [name] : []))
    .sort()
    .join(", ");
}
