import type { Placements, Plan } from "@steppe/proto";
import { type Ask, askOf, groupOf, type JobView, type NodeColumns, type StateView } from "@steppe/state";
import type { Room } from "./room.ts";

/** A number of identical allocations on one node. */
interface Share {
  readonly nodeId: string;
  readonly ask: Ask;
  count: number;
}

/**
 * The resources that a worker's in-flight plans will use if they are fully applied. A pass counts these resources as
 * taken, so that its own plan does not conflict with them. Stops and evictions are not counted as free. Ports, devices
 * and cores are not tracked.
 */
export class Underway {
  readonly #view: Pick<StateView, "jobs">;
  readonly #plans: Map<Plan, readonly Share[]> = new Map();

  constructor(view: Pick<StateView, "jobs">) {
    this.#view = view;
  }

  /** Whether no in-flight plan has placements. */
  get isEmpty(): boolean {
    return this.#plans.size === 0;
  }

  add(plan: Plan): void {
    const job = this.#view.jobs.get(plan.Namespace, plan.JobID);
    if (plan.Placements.length === 0 || job === undefined) return;
    const shares = plan.Placements.flatMap((placements) => sharesOf(placements, job));
    this.#plans.set(plan, shares);
  }

  /** Forgets a plan that was applied or rejected, or whose outcome cannot be determined. */
  remove(plan: Plan): void {
    this.#plans.delete(plan);
  }

  takeFrom(room: Room, nodes: Pick<NodeColumns, "slot">): void {
    for (const shares of this.#plans.values()) {
      for (const { nodeId, ask, count } of shares) room.take(nodes.slot(nodeId), ask, count);
    }
  }
}

function sharesOf({ TaskGroup, JobVersion, NodeIDs, Nodes }: Placements, job: JobView): Share[] {
  const version = JobVersion === undefined ? job.job : job.version(JobVersion);
  const group = version && groupOf(version, TaskGroup);
  if (group === undefined) return [];
  const shares = NodeIDs.map((nodeId): Share => ({ nodeId, ask: askOf(group), count: 0 }));
  for (const node of Nodes) {
    const share = shares[node];
    if (share !== undefined) share.count += 1;
  }
  return shares;
}
