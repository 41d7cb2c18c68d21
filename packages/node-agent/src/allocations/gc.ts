// Garbage-collects terminal allocations: when there are too many, when the disk fills up, and on request.
//
// An allocation stays until the servers have acknowledged its end. Until then they list it as running, and the node
// would start it again.
import { pause } from "@steppe/concurrency";
import type { AllocRunner } from "../alloc/runner.ts";
import type { AllocationStore } from "../alloc/store.ts";
import type { CompiledConfig } from "../config.ts";
import { driverOf } from "../drivers/driver.ts";
import { killedBecause } from "../task/events.ts";
import type { TaskRunner } from "../task/runner.ts";
import { diskUse, keepDiskFree } from "./full-disk.ts";
import { type Remains, Removals } from "./removals.ts";
import { surplusOf } from "./retention.ts";
import type { AllocationsDeps } from "./runners.ts";

/** How many IDs of collected allocations are remembered. */
const COLLECTED_MAX = 10_000;
/** How long a task of an allocation that the servers no longer have may wait to start, at least. */
const HELD_UP_MS = 5000;
const FORGOTTEN = "The servers no longer have the allocation";

export class GarbageCollector {
  readonly #config: CompiledConfig;
  readonly #deps: AllocationsDeps;
  readonly #removals: Removals;
  readonly #collected = new Set<string>();

  constructor(config: CompiledConfig, store: AllocationStore, deps: AllocationsDeps) {
    this.#config = config;
    this.#deps = deps;
    this.#removals = new Removals(store, deps.logger);
  }

  /** Collects periodically, because an allocation's end is usually not yet acknowledged when `onEnded` is called. */
  async run(): Promise<void> {
    const { clock, signal } = this.#deps;
    const { allocDir, diskLimits } = this.#config;
    const use = () => diskUse(allocDir);
    void keepDiskFree(diskLimits, use, () => this.#collectOldest(), clock, signal);
    while (await pause(clock, diskLimits.everyMs, signal)) this.#collectSurplus();
  }

  onEnded(runner: AllocRunner): void {
    if (this.#config.secretsTmpfs) this.#removals.unmountSecrets(remainsOf(runner));
    if (!this.#deps.signal.aborted) this.#collectSurplus();
  }

  /** A server that lags behind may still list a collected allocation as running, and it must not start again. */
  hasCollected(id: string): boolean {
    return this.#collected.has(id);
  }

  /** Collects the allocation with this ID if it is eligible, or by default all eligible allocations. */
  async collect(id?: string): Promise<void> {
    for (const runner of this.#eligible()) if (id === undefined || runner.id === id) this.#collect(runner);
    await this.finished();
  }

  /** Stops and removes an allocation that the servers no longer have. */
  async forget(id: string): Promise<void> {
    const { runners, outbox, signal } = this.#deps;
    const runner = runners.get(id);
    if (runner === undefined) return;
    void this.#killHeldUpTasks(runner);
    await runner.stop();
    // The servers keep a singleton's lease until its end is reported, even if the job was purged.
    if (runner.assigned.Singleton) await outbox.flushed();
    if (signal.aborted) return;
    outbox.drop(id);
    this.#remove(runner);
  }

  /** Resolves when the files of all allocations collected so far are gone. */
  finished(): Promise<void> {
    return this.#removals.finished();
  }

  /**
   * Poststop tasks still run, but their identities are void, and their variables may be gone. One that waits for those
   * would keep the allocation for ever.
   */
  async #killHeldUpTasks({ taskRunners, closing }: AllocRunner): Promise<void> {
    let before: TaskRunner[] = [];
    do {
      const heldUp = [...taskRunners.values()].filter((it) => it.isHeldUp);
      for (const task of heldUp) if (before.includes(task)) task.kill(killedBecause(FORGOTTEN));
      before = heldUp;
    } while (await pause(this.#deps.clock, HELD_UP_MS, closing));
  }

  /** Oldest first. */
  #eligible(): AllocRunner[] {
    const { runners, outbox } = this.#deps;
    return runners.all.filter((it) => it.terminal && !outbox.has(it.id)).sort((a, b) => a.finishedMs - b.finishedMs);
  }

  #collectSurplus(): void {
    for (const runner of surplusOf(this.#eligible(), this.#config.gcMaxAllocs)) this.#collect(runner);
  }

  async #collectOldest(): Promise<boolean> {
    const [oldest] = this.#eligible();
    if (oldest === undefined) return false;
    this.#collect(oldest);
    await this.finished();
    return true;
  }

  #collect(runner: AllocRunner): void {
    this.#collected.add(runner.id);
    const [oldest = ""] = this.#collected;
    if (this.#collected.size > COLLECTED_MAX) this.#collected.delete(oldest);
    this.#remove(runner);
  }

  #remove(runner: AllocRunner): void {
    this.#deps.runners.delete(runner.id);
    this.#removals.remove(remainsOf(runner));
  }
}

function remainsOf({ id, place: { group, drivers, dir } }: AllocRunner): Remains {
  return { id, dir, reclaimer: group.Tasks.map((it) => driverOf(it, drivers)).find((it) => it?.reclaim) };
}
