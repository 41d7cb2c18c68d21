/** More entries than this are unapplied only if the older ones were lost. */
const SENT_MAX = 8;
/** Limits the harm of a clock that has jumped ahead, which makes a lost entry look queued. */
const QUEUED_MAX_MS = 15_000;

/** An entry, known by its first command's ID and by its timestamp. */
export interface EntryMark {
  readonly id: string;
  readonly timeNs: number;
}

/**
 * Estimates how long an entry takes from being sent until it is durable on this replica. Timeouts grow with the
 * estimate, so that a slow log is not mistaken for a lost one. The estimate is the larger of:
 *
 * 1. The median of three entries that were sent one after the other. An election or a pause delays all entries in
 *    flight at once, so it gives one sample, which the median ignores.
 * 2. How long an entry had waited when the log delivered an older one. That entry is queued, not lost. This shows a
 *    slowdown before rule 1 has its samples, which copies of the entry would delay further.
 */
export class Latency {
  #sent: (EntryMark & { readonly atMs: number })[] = [];
  #samples: readonly number[] = [0, 0, 0];
  #medianMs = 0;
  #queuedMs = 0;

  get ms(): number {
    return Math.max(this.#medianMs, this.#queuedMs);
  }

  /** Like `ms`, but trusts a single slow entry. For resends, where waiting too long costs less than too many copies. */
  get cautiousMs(): number {
    return Math.max(this.ms, Math.min(this.#samples.at(-1) as number, QUEUED_MAX_MS));
  }

  sent({ id, timeNs }: EntryMark, atMs: number): void {
    if (this.#sent.push({ id, timeNs, atMs }) > SENT_MAX) this.#sent.shift();
  }

  /** Call for every entry of the log, including those that other processes sent. */
  durable({ id, timeNs }: EntryMark, nowMs: number): void {
    const own = this.#sent.findLast((it) => it.id === id);
    if (own !== undefined) {
      this.#sent = [];
      this.#samples = [...this.#samples.slice(1), nowMs - own.atMs];
      this.#medianMs = this.#samples.toSorted((a, b) => a - b)[1] as number;
    }
    const queued = this.#sent.find((it) => it.timeNs >= timeNs);
    this.#queuedMs = Math.min(nowMs - (queued?.atMs ?? nowMs), QUEUED_MAX_MS);
  }
}
