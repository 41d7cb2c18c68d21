// Runs a singleton's tasks only while this node holds the lease. `AllocationFence` enforces the deadlines.
import { MILLISECOND, singletonPolicyOf } from "@steppe/model";
import type { AssignedAllocation } from "@steppe/proto";
import { AllocationFence, type FenceDeps, type FenceOwner } from "../../fence/allocation-fence.ts";
import { leaseEnded } from "../../task/events.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import type { KillReason } from "../state-machine.ts";
import type { AllocationSnapshot } from "../store.ts";

const STARTED_WITHOUT_LEASE = leaseEnded("The job is a singleton, but the task was started without its lease");

export class LeaseHook implements AllocHook {
  /** Undefined unless the allocation was created for a singleton. */
  readonly fence: AllocationFence | undefined;
  readonly #alloc: Allocation;

  constructor(alloc: Allocation, deps: FenceDeps) {
    this.#alloc = alloc;
    this.fence = alloc.place.assigned.Singleton ? new AllocationFence(ownerOf(alloc), deps) : undefined;
  }

  /** Whether the allocation needs a lease, and has never been granted one. */
  get awaitsGrant(): boolean {
    return this.fence !== undefined && this.fence.epoch === undefined;
  }

  /** Waits even after a stop, because the allocation's terminal status releases the lease. */
  async prerun(): Promise<void> {
    if (this.fence === undefined) return;
    const { assigned, job } = this.#alloc.place;
    const ttl = assigned.ClientStatus === "pending" ? 0 : (singletonPolicyOf(job)?.ttl ?? 0);
    await this.fence.outwaitPredecessor(ttl / MILLISECOND);
  }

  restore({ fence, tasks }: AllocationSnapshot): void {
    const hasEnded = Object.values(tasks).every(({ state }) => state.State === "dead");
    if (fence !== undefined && !hasEnded) this.fence?.resume(fence);
  }

  /** Kills the tasks that run without a lease, as those that were started before their job was a singleton. */
  initialized(): void {
    const isRunning = [...this.#alloc.taskRunners.values()].some(({ state }) => state.State === "running");
    if (this.awaitsGrant && isRunning) this.#killNow(STARTED_WITHOUT_LEASE);
  }

  update({ Singleton }: AssignedAllocation): void {
    if (Singleton && this.fence === undefined) this.#killNow(STARTED_WITHOUT_LEASE);
  }

  /** Without a grant no task has run, and a poststop task would wait for a lease that is no longer granted. */
  prekill(reason: KillReason): void {
    if (this.awaitsGrant) this.#killNow(reason);
  }

  postrun(): void {
    this.fence?.close();
  }

  detach(): void {
    this.fence?.detach();
  }

  snapshot(): Partial<AllocationSnapshot> {
    return { fence: this.fence?.snapshot() };
  }

  #killNow(reason: KillReason): void {
    this.#alloc.dispatch({ kind: "kill-now", reason });
  }
}

function ownerOf(alloc: Allocation): FenceOwner {
  const { assigned, dir } = alloc.place;
  return {
    allocId: assigned.ID,
    supervisorDir: dir.supervisor,
    store: () => alloc.save(),
    stop: (reason) => alloc.dispatch({ kind: "kill-now", reason: leaseEnded(reason) }),
    kill() {
      for (const task of alloc.taskRunners.values()) task.force();
    },
    fail: (reason) => alloc.fail(reason),
  };
}
