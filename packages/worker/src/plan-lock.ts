/**
 * A first-come, first-served shared/exclusive lock on scheduling within one worker. Concurrent scheduler passes prefer
 * the same nodes, because the state does not show plans that are not yet applied. Of two concurrent large plans one
 * would be rejected, so they take the lock exclusively. Small plans seldom conflict, and share the lock.
 */
export class PlanLock {
  #holders = 0;
  #alone = false;
  readonly #waiting: { readonly alone: boolean; readonly enter: () => void }[] = [];

  /** Runs `work` under the lock: exclusively if `alone` is true, otherwise shared. */
  async take<T>(alone: boolean, work: () => Promise<T>): Promise<T> {
    if (this.#waiting.length > 0 || !this.#mayEnter(alone)) {
      await new Promise<void>((enter) => this.#waiting.push({ alone, enter }));
    } else this.#enter(alone);
    try {
      return await work();
    } finally {
      this.#holders -= 1;
      this.#alone = false;
      this.#admit();
    }
  }

  #mayEnter(alone: boolean): boolean {
    return this.#holders === 0 || !(alone || this.#alone);
  }

  #enter(alone: boolean): void {
    this.#holders += 1;
    this.#alone = alone;
  }

  #admit(): void {
    for (let next = this.#waiting[0]; next !== undefined && this.#mayEnter(next.alone); next = this.#waiting[0]) {
      this.#waiting.shift();
      this.#enter(next.alone);
      next.enter();
    }
  }
}
