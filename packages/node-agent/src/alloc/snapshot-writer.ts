// Writes one allocation to the store, and retries in the background while the disk rejects the write.

import { pause, RETRY_MS } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";
import type { AllocationStore, StoredAllocation } from "./store.ts";

export interface SnapshotWriterDeps {
  readonly store: AllocationStore;
  readonly clock: Clock;
  readonly logger: Logger;
}

type Read = () => StoredAllocation & { readonly group: TaskGroup };

export class SnapshotWriter {
  /** The job that is on disk. Jobs can be large, so each version is written only once. */
  storedJob: Job | undefined;
  readonly #read: Read;
  readonly #deps: SnapshotWriterDeps;
  readonly #closed = new AbortController();
  #retrying: Promise<void> | undefined;

  constructor(read: Read, deps: SnapshotWriterDeps) {
    this.#read = read;
    this.#deps = deps;
  }

  /** Returns an error message on failure. */
  write(): string | undefined {
    const { store } = this.#deps;
    try {
      const { snapshot, job, group } = this.#read();
      if (this.storedJob !== job) store.writeJob(snapshot.assigned.ID, job, group);
      this.storedJob = job;
      store.write(snapshot);
      return undefined;
    } catch (error) {
      this.#retrying ??= this.#retry(error);
      return `failed to store the allocation's state: ${(error as Error).message}`;
    }
  }

  /** Ends the retries. */
  close(): void {
    this.#closed.abort();
  }

  async #retry(err: unknown): Promise<void> {
    const { clock, logger } = this.#deps;
    logger.error({ err }, "cannot store the allocation's state; retrying");
    while ((await pause(clock, RETRY_MS, this.#closed.signal)) && this.write() !== undefined);
    this.#retrying = undefined;
  }
}
