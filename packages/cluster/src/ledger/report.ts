import type { Fault } from "../faults/active-faults.ts";
import { OPERATIONS, type Operation, outageOf } from "../faults/operations.ts";
import { qualityOf } from "../links/rules.ts";
import { compareTasks, listTasks } from "./allocations.ts";
import { directApi, fromAnyServer, viableServers } from "./direct.ts";
import { type ObservedRegion, runWatches, STALL_MS, Watch } from "./observe.ts";
import { awaitNodes, findUnreachable } from "./reachability.ts";
import { describeBriefly, describeReport, type Observations } from "./sentences.ts";
import type { LedgerSummary } from "./summary.ts";
import type { RegionView } from "./views.ts";

/** The report that a fault command of `steppe cluster` prints. */
export interface FaultReport extends Observations {
  // Scripts match these sentences, so their wording must stay.
  /** The report as text: what was done, what changed, and what did not. */
  readonly lines: readonly string[];
  /** A shorter form of `lines` for people, whose wording may change. */
  readonly briefLines?: readonly string[] | undefined;
}

/**
 * In a region that the fault does not target, a gap between acknowledged test writes must last this long, instead of
 * `STALL_MS`, to count as an outage by itself. Shorter gaps are attributed to machine load.
 */
const BYSTANDER_STALL_MS = 3_000;

/**
 * Calls `action`, which must apply `operation`, waits for whatever can recover, and reports the effects. `cluster` is a
 * `Cluster` or a `ContainerCluster`.
 */
export async function reportOn(
  cluster: { readonly regions: readonly ObservedRegion[] },
  operation: Operation,
  action: () => unknown,
): Promise<FaultReport> {
  const { regions } = cluster;
  const before = await Promise.all(regions.map(listTasks));
  const activeFaults = (): readonly Fault[] => regions[0]?.cluster.faults ?? [];
  const faultsBefore = activeFaults();
  const { group, scope } = OPERATIONS[operation.kind];
  // After a recovery, such as `restart`, the report waits for the nodes. `undrain` does not count, because it restores
  // no process or link.
  const isRecovery = group === "Recovery" && scope !== "region";
  const watches = regions.map((region) =>
    actsInside(operation, region)
      ? new Watch(region, STALL_MS, isRecovery)
      : new Watch(region, BYSTANDER_STALL_MS, false),
  );
  const inspect = () => Promise.all([findUnreachable(watches), Promise.all(isRecovery ? watches.map(awaitNodes) : [])]);
  const { effects, inspected, summaries } = await runWatches(watches, action, inspect);
  const [reachability, unreadyNodes] = inspected;
  const after = await Promise.all(regions.map(listTasks));
  const added = activeFaults().filter(({ id }) => !faultsBefore.some((it) => it.id === id));
  const stillHeld = heldContainers(activeFaults());
  const observations: Observations = {
    effects,
    ...reachability,
    running: regions.map(({ name }, n) => compareTasks(name, before[n], after[n])),
    containers: added.flatMap(({ containers = [] }) => containers),
    restoredContainers: heldContainers(faultsBefore).filter((name) => !stillHeld.includes(name)),
    failoverJobs: await failoverJobs(regions),
    unreadyNodes: unreadyNodes.flat(),
    ledger: summaries[0] as LedgerSummary,
  };
  const undoneId = OPERATIONS[operation.kind].undoesFault?.(operation);
  const undone = faultsBefore.find(({ id }) => id === undoneId)?.operation;
  const cuts = new Map(regions.flatMap((region) => cutsOfServers(region, activeFaults())));
  const facts = { operation, undone, cuts, ...observations };
  return { lines: describeReport(facts), briefLines: describeBriefly(facts), ...observations };
}

/** For each running server that cannot reach its region's log: the faults that cut a link to a NATS node. */
function cutsOfServers(region: RegionView, faults: readonly Fault[]): [string, Operation[]][] {
  const viable = viableServers(region);
  const isCutBy = (operation: Operation, id: string): boolean => {
    const rules = OPERATIONS[operation.kind].rules?.(operation) ?? [];
    return region.nats.some((it) => qualityOf(rules, id, it.id) === "cut" || qualityOf(rules, it.id, id) === "cut");
  };
  return region.runningServers
    .filter((server) => !viable.includes(server))
    .map(({ id }) => [id, faults.map(({ operation }) => operation).filter((it) => isCutBy(it, id))]);
}

function heldContainers(faults: readonly Fault[]): string[] {
  const outages = faults.filter(({ operation }) => outageOf(operation) !== undefined);
  return [...new Set(outages.flatMap(({ containers = [] }) => containers))];
}

function actsInside(operation: Operation, { name }: RegionView): boolean {
  if (!("target" in operation)) return true;
  if (OPERATIONS[operation.kind].scope !== "links") return operation.target.split("/")[0] === name;
  const ends = "from" in operation ? [operation.target, operation.from] : [operation.target];
  return ends.some((end) => end?.startsWith(`${name}/`));
}

/**
 * IDs of the jobs with failover enabled. Their allocations usually move to other regions only after the fault's report
 * has been written.
 */
async function failoverJobs(regions: readonly RegionView[]): Promise<string[]> {
  const query = { namespace: "*", meta: true, stale: true };
  const lists = regions.map((region) =>
    fromAnyServer(region, (server) => directApi(region, server).call("GET /v1/jobs", { query })),
  );
  const jobs = (await Promise.all(lists)).flatMap((list) => list ?? []);
  const enabled = jobs.filter(({ Stop, Meta }) => !Stop && Meta?.steppe_failover_after !== undefined);
  return [...new Set(enabled.map(({ ID }) => ID))].sort();
}
