/** For how long each of some conditions has held. A break of up to `graceMs` does not count. */
export class Streaks {
  readonly #graceMs: number;
  readonly #streaks: Map<string, { fromMs: number; lastMs: number }> = new Map();
  #nowMs = 0;

  constructor(graceMs: number = 0) {
    this.#graceMs = graceMs;
  }

  note(nowMs: number, key: string, holds: boolean): void {
    this.#nowMs = nowMs;
    const streak = this.#streaks.get(key);
    if (holds) this.#streaks.set(key, { fromMs: streak?.fromMs ?? nowMs, lastMs: nowMs });
    else if (streak !== undefined && nowMs - streak.lastMs > this.#graceMs) this.#streaks.delete(key);
  }

  hasHeld(key: string, forMs: number = 0): boolean {
    return this.#nowMs - (this.#streaks.get(key)?.fromMs ?? Infinity) >= forMs;
  }
}
