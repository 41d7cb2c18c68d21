// Rolling updates of system jobs, which use deployments just as service jobs do.
import type { DeploymentState, TaskGroup } from "@steppe/proto";
import type { AllocationView, StartVersion } from "@steppe/state";
import { beginGroup, type GroupRollout, isCanarying } from "./rollout.ts";

/**
 * The reconciliation state of one group of a system job. The caller records every allocation, then calls
 * `chooseReplacements`.
 */
export class GroupOnNodes {
  readonly group: TaskGroup;
  /** In a multiregion job, the earlier version to place while the current one is held, has failed, or fits no node. */
  readonly fallback: StartVersion | undefined;
  /** Slots that need no further allocation. */
  readonly served: Set<number> = new Set();
  /** By slot: the running allocation that this pass replaces. */
  readonly replaced: Map<number, AllocationView> = new Map();
  /** By slot: the newest allocation that has ended or is being stopped, and has no successor yet. */
  readonly vacated: Map<number, AllocationView> = new Map();
  /** The slots in `replaced` whose replacements are canaries. */
  readonly canaries: Set<number> = new Set();
  /** By slot: the allocation that needs a destructive update. */
  readonly outdated: Map<number, AllocationView> = new Map();
  /** The live allocations of the active deployment. */
  readonly part: AllocationView[] = [];
  /** Whether any allocation runs the current version of the job. */
  hasCurrent = false;
  /** Number of allocations that can be updated in place. */
  inPlace = 0;
  /** Whether an allocation of the active deployment has failed while its desired status is still "run". */
  hasFailed = false;
  /** The group's state in a new deployment, if the group needs one. */
  begun: DeploymentState | undefined = undefined;
  /** Number of nodes that needed an allocation in this pass, whether or not they had capacity. */
  open = 0;
  readonly #rollout: GroupRollout;

  constructor(group: TaskGroup, rollout: GroupRollout, fallback: StartVersion | undefined) {
    this.fallback = fallback;
    this.group = group;
    this.#rollout = rollout;
  }

  /** Until the region's turn, no allocation is updated, not even in place. */
  get isPending(): boolean {
    return this.#rollout.pending;
  }

  /**
   * Whether an existing or new deployment waits for other regions, so that its version is not placed. Valid after
   * `chooseReplacements`.
   */
  get isHeld(): boolean {
    return this.isPending && (this.begun !== undefined || this.#rollout.status !== "none");
  }

  /**
   * Records an allocation as the predecessor of the next allocation on its node. With that link, the node runs the two
   * in sequence, and clients can follow the replacement.
   */
  vacate(slot: number, allocation: AllocationView): void {
    const isNewest = allocation.CreateIndex >= (this.vacated.get(slot)?.CreateIndex ?? 0);
    if (isNewest && allocation.NextAllocation === "") this.vacated.set(slot, allocation);
  }

  /** Whether a failed deployment has left the allocation unhealthy, so that the allocation goes back to the fallback. */
  isRejected({ Job, isHealthy }: AllocationView): boolean {
    return (
      this.#rollout.status === "failed" &&
      isHealthy === false &&
      Job.Version > (this.fallback?.version.Version ?? Infinity)
    );
  }

  isPart({ DeploymentID }: AllocationView): boolean {
    return this.#rollout.deploymentId !== "" && DeploymentID === this.#rollout.deploymentId;
  }

  /**
   * Chooses the outdated allocations to replace in this pass, once all allocations are recorded. `nodes` is the number
   * of feasible nodes.
   */
  chooseReplacements(nodes: number): void {
    this.begun = this.#begin(nodes);
    const state = this.begun ?? this.#rollout.state;
    const most = this.#most(state);
    for (const [slot, allocation] of this.outdated) {
      if (this.replaced.size >= most && !this.isRejected(allocation)) {
        this.served.add(slot);
        continue;
      }
      this.replaced.set(slot, allocation);
      if (isCanarying(state)) this.canaries.add(slot);
    }
  }

  /** Whether the active deployment is complete for this group. */
  get complete(): boolean {
    const { state, status } = this.#rollout;
    if (state === undefined || status !== "running" || isCanarying(state)) return false;
    if (this.outdated.size + this.inPlace + this.open > 0 || this.hasFailed) return false;
    return this.part.every((it) => it.isHealthy === true);
  }

  /** For a system job, `canary` is a percentage of the allocations to replace, and gives at most `max_parallel`. */
  #begin(nodes: number): DeploymentState | undefined {
    const { status, deploys } = this.#rollout;
    if (!deploys || status !== "none") return undefined;
    // Allocations that the update would only stop wait for a deployment too.
    if (nodes === 0 && (this.fallback === undefined || this.served.size === 0)) return undefined;
    if (this.hasCurrent && this.inPlace + this.outdated.size === 0) return undefined;
    const { Canary = 0, MaxParallel = 0 } = this.group.Update ?? {};
    const canaries = Math.ceil((Math.min(Canary, 100) * this.outdated.size) / 100);
    return beginGroup(this.group, nodes, Math.min(canaries, MaxParallel));
  }

  #most(state: DeploymentState | undefined): number {
    const { deploys, status } = this.#rollout;
    if (!deploys) return Number.POSITIVE_INFINITY;
    if (this.isHeld || status === "paused" || status === "failed") return 0;
    if (this.hasFailed || this.part.some((it) => it.isHealthy === false)) return 0;
    const most = Math.max(0, (this.group.Update?.MaxParallel ?? 0) - this.part.filter((it) => !it.isHealthy).length);
    if (!isCanarying(state)) return most;
    const there = this.part.filter((it) => it.isCanary).length;
    return Math.min(most, Math.max(0, (state?.DesiredCanaries ?? 0) - there));
  }
}
