// Reserves a cluster for one chaos run or attached test, and undoes any faults that the run leaves behind, as when it is killed.
import type { BaseCluster } from "../base-cluster.ts";
import type { Operation } from "../faults/operations.ts";
import { formatOperation } from "../faults/read-operation.ts";
import { undoInOrder } from "../faults/undo-order.ts";

interface Holder {
  /** The name that the chaos run sends with its operations. Without one, its faults outlast the lock. */
  readonly run: string | undefined;
  readonly faultIds: Set<number>;
  readonly applying: Set<Promise<unknown>>;
  /** Set once the run has ended. Resolves when its faults are undone. */
  undoing?: Promise<void>;
}

export class ChaosLock {
  readonly #cluster: BaseCluster;
  readonly #closing: AbortSignal;
  /** The run that holds the lock, or held it last. */
  #holder: Holder | undefined;

  /**
   * `closing` aborts when the cluster shuts down. From then on no fault is undone, because an undo could restart
   * processes.
   */
  constructor(cluster: BaseCluster, closing: AbortSignal) {
    this.#cluster = cluster;
    this.#closing = closing;
  }

  /**
   * Acquires the lock until `ended` resolves, and waits for the previous run's cleanup. Resolves with false if another
   * run holds the lock.
   */
  async acquire(run: string | undefined, ended: Promise<unknown>): Promise<boolean> {
    const last = this.#holder;
    if (last !== undefined && last.undoing === undefined) return false;
    const holder: Holder = { run, faultIds: new Set(), applying: new Set() };
    this.#holder = holder;
    await last?.undoing;
    void ended.then(() => {
      holder.undoing = this.#undoFaultsOf(holder);
    });
    return true;
  }

  /**
   * Calls `apply`. If the chaos run named `run` holds the lock, the resulting faults are undone when the lock is
   * released.
   */
  async track<T>(run: string | undefined, operations: readonly Operation[], apply: () => Promise<T>): Promise<T> {
    const holder = this.#holder;
    if (run === undefined || run !== holder?.run) return await apply();
    // A request that the run sent just before it died may arrive after the lock was released.
    if (holder.undoing !== undefined) throw new Error("the chaos run has lost its lock on this cluster");
    const earlier = this.#cluster.faults.map(({ id }) => id);
    // Record faults even after an error: an operation that fails on some processes leaves a fault on the others.
    const applied = apply().finally(() => {
      holder.applying.delete(applied);
      const texts = operations.map(formatOperation);
      for (const { id, operation } of this.#cluster.faults)
        if (!earlier.includes(id) && texts.includes(formatOperation(operation))) holder.faultIds.add(id);
    });
    holder.applying.add(applied);
    return await applied;
  }

  /** Resets the cluster, unless a run other than `run` holds the lock. */
  async reset(run: string | undefined): Promise<void> {
    const holder = this.#holder;
    if (holder !== undefined && holder.undoing === undefined && (run === undefined || run !== holder.run))
      throw new Error("cannot reset the cluster: a chaos run or a test is using it");
    await holder?.undoing;
    await this.#cluster.reset();
    // Later faults get the same IDs.
    holder?.faultIds.clear();
  }

  /** Continues after a failed undo, so that as few faults as possible remain. */
  async #undoFaultsOf({ faultIds, applying }: Holder): Promise<void> {
    await Promise.allSettled(applying);
    await undoInOrder(
      this.#cluster,
      ({ id }) => faultIds.has(id) && !this.#closing.aborted,
      ({ message }, { operation }) =>
        process.emitWarning(`could not undo "${formatOperation(operation)}" after its chaos run: ${message}`),
    );
  }
}
