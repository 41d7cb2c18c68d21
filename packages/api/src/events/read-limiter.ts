/** Limits how many async iterables are read at once. Further readers wait in arrival order. */
export class ReadLimiter {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(max: number) {
    this.#free = max;
  }

  /**
   * Waits for a free slot, then calls `open`. The slot is released when the iteration ends. Rejects if `open` does, or
   * if the signal aborts.
   */
  async take<T>(signal: AbortSignal, open: () => Promise<AsyncIterable<T>>): Promise<AsyncIterable<T>> {
    await this.#turn(signal);
    try {
      return this.#read(await open());
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  /** Not a generator: one that is closed before its first `next` runs no `finally`, and would leak the slot. */
  #read<T>(items: AsyncIterable<T>): AsyncIterable<T> {
    let isOver = false;
    const end = () => {
      if (!isOver) this.#end();
      isOver = true;
    };
    return {
      [Symbol.asyncIterator]() {
        const read = items[Symbol.asyncIterator]();
        return {
          async next() {
            try {
              const result = await read.next();
              if (result.done === true) end();
              return result;
            } catch (error) {
              end();
              throw error;
            }
          },
          async return() {
            end();
            await read.return?.();
            return { done: true, value: undefined };
          },
        };
      },
    };
  }

  #turn(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#free > 0) {
      this.#free -= 1;
      return Promise.resolve();
    }
    return new Promise((resolve, reject) => {
      const go = () => {
        signal.removeEventListener("abort", leave);
        resolve();
      };
      const leave = () => {
        this.#waiting.splice(this.#waiting.indexOf(go), 1);
        reject(signal.reason);
      };
      signal.addEventListener("abort", leave, { once: true });
      this.#waiting.push(go);
    });
  }

  #end(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free += 1;
    else next();
  }
}
