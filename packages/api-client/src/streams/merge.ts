/** Runs tasks side by side, and yields what they emit. A task waits until its items are taken, so none pile up. */
export class Merge<T> {
  readonly #controller = new AbortController();
  /** Aborts when the loop is left, or a task fails. */
  readonly signal: AbortSignal = this.#controller.signal;
  readonly #offers: { readonly items: readonly T[]; readonly taken: () => void }[] = [];
  #running = 0;
  #wake = (): void => undefined;

  constructor() {
    // Each task listens, and Node 20 warns of more than ten.
    globalThis.process?.getBuiltinModule?.("node:events").setMaxListeners(0, this.signal);
  }

  run(task: () => Promise<unknown>): void {
    this.#running++;
    task()
      .catch((error) => this.#controller.abort(error))
      .finally(() => {
        this.#running--;
        this.#wake();
      });
  }

  async emit(items: readonly T[]): Promise<void> {
    this.signal.throwIfAborted();
    await new Promise<void>((taken) => {
      this.#offers.push({ items, taken });
      this.#wake();
    });
  }

  /** Ends when all tasks have. Rejects with the first error of a task, or the reason of `signal`. */
  async *items(signal: AbortSignal | undefined): AsyncGenerator<T, void> {
    const abort = (): void => this.#controller.abort(signal?.reason);
    signal?.addEventListener("abort", abort);
    try {
      signal?.throwIfAborted();
      while (this.#running > 0) {
        const offer = this.#offers[0];
        if (offer === undefined) await new Promise<void>((resolve) => (this.#wake = resolve));
        else {
          for (const item of offer.items) {
            yield item;
            signal?.throwIfAborted();
          }
          this.#offers.shift()?.taken();
        }
        this.signal.throwIfAborted();
      }
    } finally {
      signal?.removeEventListener("abort", abort);
      this.#controller.abort();
      for (const { taken } of this.#offers) taken();
    }
  }
}
