// Removes the files and the stored state of allocations that the agent has let go of.
//
// 1. Several are removed at a time. One at a time falls behind on a busy node, where allocations start in parallel.
// 2. One that waits for its turn holds its paths, and neither its runner nor its job.
import { Fifo, type Logger } from "@steppe/model";
import { removeTree, unmountSecrets } from "@steppe/runtime/remove-tree";
import type { Driver } from "../drivers/driver.ts";
import type { AllocationDir } from "./allocation-files.ts";
import type { AllocationStore } from "./allocation-store.ts";

/** Each has one request in the thread pool, behind which the agent's other file operations wait. */
const PARALLEL = 8;

/** What is left of an allocation that has ended. */
export interface Remains {
  readonly id: string;
  readonly dir: AllocationDir;
  /** A driver of its tasks that can take back the files that they wrote as another user. */
  readonly reclaimer: Driver | undefined;
}

export class Removals {
  readonly #store: AllocationStore;
  readonly #logger: Logger;
  /** By allocation, its last unfinished step. */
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
        // Containers write as root, whoever the agent is.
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

  /** Resolves when all that was asked for so far is done. */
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
