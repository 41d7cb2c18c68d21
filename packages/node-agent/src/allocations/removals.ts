// Removes the files and the stored state of garbage-collected allocations.
//
// 1. Removals run in parallel. Serial removal falls behind on a busy node, where allocations start in parallel.
// 2. A queued removal keeps only paths in memory, not the allocation's runner or job.
import { Fifo } from "@steppe/concurrency";
import type { Logger } from "@steppe/model";
import { removeTree, unmountSecrets } from "@steppe/runtime/remove-tree";
import type { AllocationDir } from "../alloc/directory.ts";
import type { AllocationStore } from "../alloc/store.ts";
import type { Driver } from "../drivers/driver.ts";

/** Each running removal has one request in the thread pool, which delays the agent's other file operations. */
const PARALLEL = 8;

/** The data needed to clean up after a terminal allocation. */
export interface Remains {
  readonly id: string;
  readonly dir: AllocationDir;
  /** A driver that can reclaim files that the allocation's tasks wrote as another user. */
  readonly reclaimer: Driver | undefined;
}

export class Removals {
  readonly #store: AllocationStore;
  readonly #logger: Logger;
  /** The last unfinished operation of each allocation, by ID. An allocation's operations run in order. */
  readonly #steps = new Map<string, Promise<void>>();
  readonly #waiting = new Fifo<() => void>();
  #running = 0;

  constructor(store: AllocationStore, logger: Logger) {
    this.#store = store;
    this.#logger = logger;
  }

  unmountSecrets({ id, dir }: Remains): void {
    this.#queue(id, () => unmountSecrets(dir.root));
  }

  remove({ id, dir, reclaimer }: Remains): void {
    this.#queue(id, async () => {
      const mounts = await removeTree(dir.root).catch(async (error: NodeJS.ErrnoException) => {
        // Containers write files as root, even when the agent is not root.
        if (reclaimer === undefined || !["EACCES", "EPERM"].includes(error.code ?? "")) throw error;
        await reclaimer.reclaim?.(dir.root);
        return removeTree(dir.root);
      });
      if (mounts.length > 0)
        this.#logger.warn({ alloc: id, mounts }, "mounts in the allocation's directory were left in place");
      await removeTree(dir.supervisor);
      this.#store.remove(id);
    });
  }

  /** Resolves when all operations queued so far have finished. */
  async finished(): Promise<void> {
    await Promise.all(this.#steps.values());
  }

  #queue(id: string, work: () => Promise<void>): void {
    const step: Promise<void> = Promise.resolve(this.#steps.get(id))
      .then(() => this.#inTurn(work))
      .catch((err) => this.#logger.error({ err, alloc: id }, "allocation runner failed"))
      .then(() => {
        if (this.#steps.get(id) === step) this.#steps.delete(id);
      });
    this.#steps.set(id, step);
  }

  async #inTurn(work: () => Promise<void>): Promise<void> {
    if (this.#running < PARALLEL) this.#running += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }
}
