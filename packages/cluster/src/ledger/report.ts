import { OPERATIONS, type Operation } from "../faults/operations.ts";
import { compareTasks, listTasks, type Running } from "./allocations.ts";
import { failoverJobs } from "./failover-jobs.ts";
import { type Effect, observeSteps, STALL_MS } from "./observe.ts";
import { awaitNodes, findUnreachable, type Reachability } from "./reachability.ts";
import { describeReport } from "./sentences.ts";
import type { LedgerSummary } from "./summary.ts";
import type { ClusterView, RegionView } from "./views.ts";
import type { Watch } from "./watch.ts";

/** The data of a fault report. */
export interface Observations extends Reachability {
  readonly effects: readonly Effect[];
  readonly running: readonly Running[];
  /** IDs of the jobs that have failover enabled. */
  readonly failoverJobs: readonly string[];
  /** Nodes that should have become ready after a recovery, but did not. */
  readonly unreadyNodes: readonly string[];
  /** All acknowledged writes since the cluster was created. */
  readonly ledger: LedgerSummary;
}

/** The report that a fault command of `steppe cluster` prints. */
export interface FaultReport extends Observations {
  /** The report as text: what was done, then what was observed. */
  readonly lines: readonly string[];
}

/** In a region whose own parts and links were left alone, a shorter gap is blamed on the machine. */
const BYSTANDER_STALL_MS = 3_000;

/**
 * Calls `action`, which must apply `operation`, waits for whatever can recover, and reports the effects. `cluster` is a
 * `Cluster` or a `ContainerCluster`.
 */
export async function reportOn(
  cluster: ClusterView,
  operation: Operation,
  action: () => unknown,
): Promise<FaultReport> {
  const { regions } = cluster;
  const before = await Promise.all(regions.map(listTasks));
  const { group, scope } = OPERATIONS[operation.kind];
  // The end of a drain brings back no process or link.
  const isRecovery = group === "Recovery" && scope !== "region";
  const mayRecover = (region: RegionView): boolean => isRecovery && actsInside(operation, region);
  const inspect = (watches: readonly Watch[]) =>
    Promise.all([findUnreachable(watches), Promise.all(isRecovery ? watches.map(awaitNodes) : [])]);
  const stallMs = (region: RegionView): number => (actsInside(operation, region) ? STALL_MS : BYSTANDER_STALL_MS);
  const { effects, seen, summaries } = await observeSteps(regions, { action, inspect, stallMs, mayRecover });
  const [reachability, unreadyNodes] = seen;
  const after = await Promise.all(regions.map(listTasks));
  const observations: Observations = {
    effects,
    ...reachability,
    running: regions.map(({ name }, n) => compareTasks(name, before[n], after[n])),
    failoverJobs: await failoverJobs(regions),
    unreadyNodes: unreadyNodes.flat(),
    ledger: summaries[0] as LedgerSummary,
  };
  return { lines: describeReport({ operation, ...observations }), ...observations };
}

function actsInside(operation: Operation, { name }: RegionView): boolean {
  if (!("target" in operation)) return true;
  if (OPERATIONS[operation.kind].scope !== "links") return operation.target.split("/")[0] === name;
  return [operation.target, "from" in operation ? operation.from : undefined].some((end) =>
    end?.startsWith(`${name}/`),
  );
}
