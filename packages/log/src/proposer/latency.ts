/** More entries than this are unapplied only if the older ones were lost. */
const SENT_MAX = 8;

/**
 * Estimates how long an entry usually takes from being sent until it is durable on this replica. Timeouts grow with the
 * estimate, so that a slow log is not mistaken for a lost one.
 *
 * The estimate is the median of three entries that were sent one after the other. An election or a pause delays all
 * entries in flight at once, so it gives one sample, which the median ignores.
 */
export class Latency {
  #sent: { readonly id: string; readonly atMs: number }[] = [];
  #samples: readonly number[] = [0, 0, 0];
  #usualMs = 0;

  get usualMs(): number {
    return this.#usualMs;
  }

  /** `id` identifies the entry's first command. */
  sent(id: string, atMs: number): void {
    if (this.#sent.push({ id, atMs }) > SENT_MAX) this.#sent.shift();
  }

  /** Call for every entry of the log, including those that other processes sent. */
  durable(id: string, nowMs: number): void {
    const sent = this.#sent.findLast((it) => it.id === id);
    if (sent === undefined) return;
    this.#sent = [];
    this.#samples = [...this.#samples.slice(1), nowMs - sent.atMs];
    this.#usualMs = this.#samples.toSorted((a, b) => a - b)[1] as number;
  }
}
