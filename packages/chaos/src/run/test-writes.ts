// A run's writes to Steppe's own state. A fault endangers the writes just before it and those in flight, so only there
// are they frequent. At that pace throughout, they would take most of the run's processor time.
import type { ChaosTarget } from "../target/target.ts";

type Writing = ReturnType<ChaosTarget["ledger"]["startWriting"]>;

/** Lets the writes that a fault has interrupted be retried, which is when one could be applied twice. */
const SURGE_TAIL_MS = 1_500;

export class TestWrites {
  readonly #ledger: ChaosTarget["ledger"];
  readonly #stopped: Promise<unknown>[] = [];
  #steady: Writing | undefined;
  #surge: Writing | undefined;
  #tail: NodeJS.Timeout | undefined;

  constructor({ ledger }: ChaosTarget) {
    this.#ledger = ledger;
  }

  start(pauseMs: number): void {
    this.#steady = this.#ledger.startWriting({ pauseMs });
  }

  startSurge(): void {
    clearTimeout(this.#tail);
    this.#surge ??= this.#ledger.startWriting();
  }

  endSurge(): void {
    this.#tail = setTimeout(() => this.#stopSurge(), SURGE_TAIL_MS);
  }

  async stop(): Promise<void> {
    clearTimeout(this.#tail);
    this.#stopSurge();
    await Promise.all([this.#steady?.stop(), ...this.#stopped]);
  }

  #stopSurge(): void {
    const stopped = this.#surge?.stop();
    this.#surge = undefined;
    if (stopped === undefined) return;
    // Avoids an unhandled rejection: `stop` reports the error.
    stopped.catch(() => undefined);
    this.#stopped.push(stopped);
  }
}
