import { useSignal } from "@preact/signals";
import type { Node } from "@steppe/api-client";
import { address, to } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { useMayBePartial } from "../api/own-token.ts";
import { isOld, readBody, statusIn } from "../api/read.ts";
import { about } from "../api/regions.ts";
import { api, quietApi } from "../api/request.ts";
import { useElsewhere } from "../api/use-elsewhere.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { bytesText } from "../bytes.ts";
import { filterOf } from "../filter.ts";
import { Action } from "../parts/action.tsx";
import { AllocationList } from "../parts/allocation-list.tsx";
import { Copied } from "../parts/copied.tsx";
import { Facts } from "../parts/facts.tsx";
import { later } from "../parts/later.tsx";
import { PartialList } from "../parts/missing.tsx";
import { NodeState, RegionDrains } from "../parts/node-state.tsx";
import { Problem } from "../parts/problem.tsx";
import { Table } from "../parts/table.tsx";
import { Ago, At } from "../parts/times.tsx";
import { placeText } from "../place.ts";
import { healthyDrivers } from "./clients.tsx";

const Plots = later(async () => (await import("./allocation/plots.tsx")).Plots);

/** One node, and how to empty it. */
export function Client() {
  const { path, query } = address.value;
  const id = path[1] ?? "";
  const region = query.get("region") || about.value.Region;
  const loaded = useLoaded(
    `client ${region} ${id}`,
    (signal) => readBody("GET /v1/node/{id}", { id, region, signal }),
    { region, topics: [eventTopic("Node", id)] },
  );
  useElsewhere(loaded, async (everywhere) => {
    const [found] = await quietApi.call("GET /v1/nodes", { ...everywhere, query: { prefix: id, per_page: 1 } });
    return found && to(["clients", found.ID], { region: found.Region });
  });
  const node = loaded.value;
  const Status = statusIn(region, node?.Status ?? "");
  return (
    <>
      <div class="title">
        <h1>{node?.Name ?? id.slice(0, 8)}</h1>
        {node && <NodeState region={region} node={{ ...node, Drain: node.DrainStrategy !== null }} />}
        {node && !isOld(region) && <Buttons region={region} node={node} reload={loaded.reload} />}
      </div>
      <Problem of={loaded} what="the node" />
      <Copied region={region} />
      <RegionDrains regions={[region]} />
      {node?.DrainStrategy && <Draining strategy={node.DrainStrategy} />}
      {node && <About region={region} node={node} />}
      {node && Status === "ready" && <Plots node={node} region={region} />}
      <section class="card" aria-labelledby="allocations">
        <h2 id="allocations">Allocations</h2>
        {useMayBePartial() && <PartialList />}
        <AllocationList region={region} namespace="*" filter={filterOf({ NodeID: id })} topic="Allocation" withJob />
      </section>
      {node && <Events node={node} />}
    </>
  );
}

function Draining({ strategy }: { readonly strategy: NonNullable<Node["DrainStrategy"]> }) {
  const deadlineMs = Date.parse(String(strategy.ForceDeadline));
  return (
    <p class="notice">
      The drain waits for batch allocations to end, and for healthy replacements of the others.{" "}
      <a href={to(["jobs"])}>Jobs</a> shows those that cannot be placed.{" "}
      {deadlineMs > 0 ? (
        <>
          What remains at <At ns={deadlineMs * 1e6} /> is stopped.
        </>
      ) : (
        "It has no deadline."
      )}
    </p>
  );
}

function About({ region, node }: { readonly region: string; readonly node: Node }) {
  const { NodeResources } = node;
  const attributes = new Map(Object.entries(node.Attributes ?? {}));
  return (
    <section class="card" aria-label="Node details">
      <Facts
        of={{
          ID: <code>{node.ID}</code>,
          Region: region,
          Datacenter: node.Datacenter,
          "Node pool": node.NodePool,
          Class: node.NodeClass,
          Address: <code>{node.HTTPAddr}</code>,
          CPU: `${NodeResources?.Cpu?.CpuShares ?? "?"} MHz`,
          Memory: bytesText((NodeResources?.Memory?.MemoryMB ?? 0) * 1024 * 1024),
          Drivers: healthyDrivers(node.Drivers),
          OS: [attributes.get("os.name"), attributes.get("os.version"), attributes.get("cpu.arch")]
            .filter(Boolean)
            .join(" "),
          "Status updated": <Ago ms={node.StatusUpdatedAt * 1000} />,
        }}
      />
      <details>
        <summary>Attributes and metadata</summary>
        <Table heads={["Name", "Value"]}>
          {[...Object.entries(node.Meta ?? {}), ...Object.entries(node.Attributes ?? {})]
            .sort()
            .map(([name, value]) => (
              <tr key={name}>
                <td>{name}</td>
                <td>
                  <code>{value}</code>
                </td>
              </tr>
            ))}
        </Table>
      </details>
    </section>
  );
}

const DEADLINES = ["10m", "1h", "6h", "24h"];
const MINUTE_NS = 60e9;
const NS: ReadonlyMap<string, number> = new Map([
  ["10m", 10 * MINUTE_NS],
  ["1h", 60 * MINUTE_NS],
  ["6h", 360 * MINUTE_NS],
  ["24h", 1440 * MINUTE_NS],
]);

function Buttons({ region, node, reload }: { region: string; node: Node; reload: () => void }) {
  const { ID, DrainStrategy, SchedulingEligibility } = node;
  const chosen = useSignal({ deadline: "1h", ignoreSystem: false });
  const write = (what: "drain" | "eligibility", body: object) => async () => {
    await api.call(`PUT /v1/node/{id}/${what}`, { id: ID, region, body: { NodeID: ID, ...body } });
    reload();
  };
  const named = `${node.Name} in ${placeText({ region })}`;
  if (DrainStrategy !== null) {
    return (
      <span class="buttons">
        <Action
          key="cancel"
          confirm={`Cancel the drain of ${named}, and make it eligible?`}
          run={write("drain", { DrainSpec: null, MarkEligible: true })}
        >
          Cancel drain
        </Action>
      </span>
    );
  }
  const { deadline, ignoreSystem } = chosen.value;
  const DrainSpec = { Deadline: NS.get(deadline), IgnoreSystemJobs: ignoreSystem };
  const isEligible = SchedulingEligibility === "eligible";
  return (
    <span class="buttons">
      <Action
        key={SchedulingEligibility}
        confirm={`${isEligible ? "Stop placing" : "Place"} new allocations on ${named}?`}
        run={write("eligibility", { Eligibility: isEligible ? "ineligible" : "eligible" })}
      >
        {isEligible ? "Mark ineligible" : "Mark eligible"}
      </Action>
      <span class="group">
        <select
          aria-label="Drain deadline"
          value={deadline}
          onChange={({ currentTarget }) => (chosen.value = { ...chosen.value, deadline: currentTarget.value })}
        >
          {DEADLINES.map((it) => (
            <option key={it} value={it}>
              {it} deadline
            </option>
          ))}
        </select>
        <label class="check">
          <input
            type="checkbox"
            checked={ignoreSystem}
            onChange={({ currentTarget }) => (chosen.value = { ...chosen.value, ignoreSystem: currentTarget.checked })}
          />
          Ignore system jobs
        </label>
        <Action
          tone="danger"
          confirm={`Drain ${named} and migrate its allocations?`}
          run={write("drain", { DrainSpec })}
        >
          Drain
        </Action>
      </span>
    </span>
  );
}

function Events({ node: { Events: events } }: { readonly node: Node }) {
  return (
    <section class="card" aria-labelledby="events">
      <h2 id="events">Events</h2>
      <Table heads={["Time", "Subsystem", "Message"]}>
        {(events ?? []).toReversed().map(({ Message, Subsystem, Timestamp }) => (
          <tr key={`${Timestamp} ${Message}`}>
            <td>
              <Ago ms={Date.parse(String(Timestamp))} />
            </td>
            <td>{Subsystem}</td>
            <td>{Message}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
