import { notSent } from "./transports.ts";

/** A number of places, and the queue for them. */
export class Slots {
  used = 0;
  readonly size: number;
  readonly #waiting = new Set<() => void>();
  /** Counts the requests that the agent has answered. */
  #answers = 0;

  constructor(size: number) {
    this.size = size;
  }

  /** A long queue is no failure while it moves. Rejects with `stuck` once nobody has had an answer for `limitMs`. */
  async take(limitMs: number, stuck: string, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    if (this.used < this.size) return void this.used++;
    return await new Promise((resolve, reject) => {
      const leave = (settle: () => void): void => {
        this.#waiting.delete(enter);
        signal?.removeEventListener("abort", abort);
        clearInterval(timer);
        settle();
      };
      const enter = (): void => leave(resolve);
      const abort = (): void => leave(() => reject(signal?.reason));
      let seen = this.#answers;
      const check = (): void => {
        if (seen === this.#answers) leave(() => reject(notSent(new Error(stuck))));
        seen = this.#answers;
      };
      const timer = setInterval(check, Math.min(limitMs, 2 ** 31 - 1));
      signal?.addEventListener("abort", abort);
      this.#waiting.add(enter);
    });
  }

  free(wasAnswered: boolean): void {
    if (wasAnswered) this.#answers++;
    const [next] = this.#waiting;
    if (next === undefined) this.used--;
    else next();
  }
}
