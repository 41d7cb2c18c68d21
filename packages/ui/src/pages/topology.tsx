import { useSignal } from "@preact/signals";
import { type AllocListStub, ignoreStatus, type NodeListStub } from "@steppe/api-client";
import { sum } from "@steppe/model/arithmetic";
import { counted } from "@steppe/model/text";
import { address, to } from "../address.ts";
import { useMayBePartial } from "../api/own-token.ts";
import { isOld, readBody } from "../api/read.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { bytesText } from "../bytes.ts";
import { Copied } from "../parts/copied.tsx";
import { JobLink } from "../parts/job-link.tsx";
import { PartialList } from "../parts/missing.tsx";
import { drainOf, isSchedulable, NodeState, RegionDrains } from "../parts/node-state.tsx";
import { Problem } from "../parts/problem.tsx";
import { RegionChoice, useRegionNames } from "../parts/region-choice.tsx";

const NODES_MAX = 500;
const JOBS_MAX = 6;
const MIB = 1024 * 1024;

interface Placed {
  readonly id: string;
  readonly job: string;
  readonly namespace: string;
  readonly memory: number;
  readonly cpu: number;
}

/** The job whose allocations are highlighted. */
type Highlight = { value: string | undefined };

/** Where the allocations of each region are, and how full its nodes: memory above, CPU below. */
export function Topology() {
  const names = useRegionNames();
  const chosen = address.value.query.get("region") ?? "";
  const job = useSignal<string | undefined>(undefined);
  const isPartial = useMayBePartial();
  return (
    <>
      <div class="title">
        <h1>Topology</h1>
        <RegionChoice names={names} value={chosen} />
      </div>
      {isPartial && <PartialList />}
      {(chosen ? [chosen] : names).map((region) => (
        <Datacenters key={region} region={region} job={job} isPartial={isPartial} />
      ))}
    </>
  );
}

interface DatacentersProps {
  readonly region: string;
  readonly job: Highlight;
  readonly isPartial: boolean;
}

function Datacenters({ region, job, isPartial }: DatacentersProps) {
  const loaded = useLoaded(`topology ${region}`, (signal) => load(region, signal), {
    region,
    topics: ["Node", "Allocation"],
  });
  const { nodes = [], placed = new Map<string, readonly Placed[]>() } = loaded.value ?? {};
  const datacenters = Map.groupBy(nodes, ({ Datacenter }) => Datacenter);
  return (
    <>
      <Problem of={loaded} what={`the nodes of ${region}`} />
      <Copied region={region} />
      <RegionDrains regions={[region]} />
      {[...datacenters].map(([name, own]) => {
        const all = own.flatMap(({ ID }) => placed.get(ID) ?? []);
        const takenOf = ({ ID }: NodeListStub) => sum((placed.get(ID) ?? []).map((it) => it.memory));
        const free = sum(own.filter((it) => isSchedulable(region, it)).map((it) => memoryOf(it) - takenOf(it)));
        return (
          <section key={name} class="card" aria-label={`Datacenter ${name} of ${region}`}>
            <h2>
              {region} / {name}{" "}
              <span class="faint">
                {counted(own.length, "node")}, {counted(all.length, "allocation")},{" "}
                {bytesText(sum(own.map(takenOf)) * MIB)} of memory allocated
                {!isOld(region) &&
                  !isPartial &&
                  `, ${bytesText(free * MIB)} free${drainOf(region) ? " for jobs without failover" : ""}`}
              </span>
            </h2>
            <div class="nodes">
              {own.map((node) => (
                <NodeBox key={node.ID} region={region} node={node} placed={placed.get(node.ID) ?? []} job={job} />
              ))}
            </div>
          </section>
        );
      })}
      {loaded.value && nodes.length === 0 && <p class="card faint">No nodes found in {region}.</p>}
      {nodes.length === NODES_MAX && (
        <p class="faint">
          Showing the first {NODES_MAX} nodes of {region}.
        </p>
      )}
    </>
  );
}

async function load(region: string, signal: AbortSignal) {
  const filter = 'ClientStatus == "running" or ClientStatus == "pending"';
  const [nodes, allocations] = await Promise.all([
    readBody("GET /v1/nodes", { region, signal, query: { resources: true, per_page: NODES_MAX } }),
    readBody("GET /v1/allocations", {
      region,
      signal,
      query: { namespace: "*", resources: true, task_states: false, filter },
    }).catch(ignoreStatus(403)),
  ]);
  const placed = Map.groupBy((allocations ?? []).map(placedOf), ({ node }) => node);
  return { nodes, placed };
}

function placedOf({
  ID,
  JobID,
  Namespace,
  NodeID,
  AllocatedResources,
}: AllocListStub): Placed & { readonly node: string } {
  const tasks = Object.values(AllocatedResources?.Tasks ?? {});
  return {
    id: ID,
    job: JobID,
    namespace: Namespace,
    node: NodeID,
    memory: sum(tasks.map(({ Memory }) => Memory?.MemoryMB ?? 0)),
    cpu: sum(tasks.map(({ Cpu }) => Cpu?.CpuShares ?? 0)),
  };
}

/** What the node keeps for itself is not for allocations. */
function memoryOf({ NodeResources, ReservedResources }: NodeListStub): number {
  return (NodeResources?.Memory?.MemoryMB ?? 0) - (ReservedResources?.Memory?.MemoryMB ?? 0);
}

interface NodeBoxProps {
  readonly region: string;
  readonly node: NodeListStub;
  readonly placed: readonly Placed[];
  readonly job: Highlight;
}

function NodeBox({ region, node, placed, job }: NodeBoxProps) {
  const show = (name: string | undefined) => {
    job.value = name;
  };
  const isOpen = isSchedulable(region, node);
  const bars = [
    {
      name: "memory",
      total: memoryOf(node),
      of: (it: Placed) => it.memory,
      text: (mib: number) => bytesText(mib * MIB),
    },
    {
      name: "CPU",
      total: (node.NodeResources?.Cpu?.CpuShares ?? 0) - (node.ReservedResources?.Cpu?.CpuShares ?? 0),
      of: (it: Placed) => it.cpu,
      text: (mhz: number) => `${mhz.toLocaleString("en")} MHz`,
    },
  ];
  const jobs = [...Map.groupBy(placed, (it) => `${it.namespace} ${it.job}`)].sort(
    ([, a], [, b]) => b.length - a.length,
  );
  return (
    <div class={`node ${isOpen && !drainOf(region) ? "" : "closed"}`}>
      <a href={to(["clients", node.ID], { region })}>{node.Name}</a> <NodeState region={region} node={node} />
      {bars.map(({ name, total, of, text }) => (
        <div
          key={name}
          class="reserved"
          title={`${name}: ${Math.round((sum(placed.map(of)) * 100) / (total || 1))}% allocated`}
        >
          <span class="faint">{name}</span>
          <span>
            {text(sum(placed.map(of)))} {isOpen ? `of ${text(total)}` : "allocated"}
          </span>
          <svg viewBox="0 0 100 14" preserveAspectRatio="none" aria-label={`${name} of ${node.Name}`}>
            {placed.map((it, n) => {
              const x = (sum(placed.slice(0, n).map(of)) * 100) / (total || 1);
              const isChosen = job.value === undefined || job.value === it.job;
              return (
                <a
                  key={it.id}
                  aria-label={`${it.job} ${it.id.slice(0, 8)}`}
                  href={to(["allocations", it.id], { region })}
                  onMouseEnter={() => show(it.job)}
                  // The keyboard reaches them through the jobs below.
                  tabindex={-1}
                  onMouseLeave={() => show(undefined)}
                >
                  <rect
                    class={isChosen && !isOld(region) ? "on" : ""}
                    x={x}
                    width={Math.max((of(it) * 100) / (total || 1) - 0.25, 0.4)}
                    height="14"
                  >
                    <title>{it.job}</title>
                  </rect>
                </a>
              );
            })}
          </svg>
        </div>
      ))}
      <ul class="placed" aria-label={`Jobs on ${node.Name}`}>
        {jobs.slice(0, JOBS_MAX).map(
          ([key, [first, ...rest]]) =>
            first && (
              <li key={key}>
                <JobLink name={{ region, namespace: first.namespace, id: first.job }} /> × {rest.length + 1}
              </li>
            ),
        )}
        {jobs.length > JOBS_MAX && (
          <li>
            <a href={to(["clients", node.ID], { region })}>and {jobs.length - JOBS_MAX} more</a>
          </li>
        )}
        {jobs.length === 0 && <li class="faint">No allocations</li>}
      </ul>
    </div>
  );
}
