// The requests that wait for a slow disk. Each takes effect only when it is due, so a power loss takes what a waiting sync
// was to save.
//
// The kernel can neither stop nor kill a caller until its request has a reply. It announces the first signal to that
// caller instead. A real disk ignores signals, so only a machine that is about to go down aborts the request.

interface Delayed {
  readonly request: Buffer;
  dueMs: number;
  isSignalled: boolean;
}

export class DelayedRequests {
  /** By the kernel's ID. */
  readonly #waiting = new Map<bigint, Delayed>();
  #isHalting = false;

  /** Infinity if no request waits. */
  get nextDueInMs(): number {
    let dueMs = Infinity;
    for (const it of this.#waiting.values()) dueMs = Math.min(dueMs, it.dueMs);
    return dueMs - performance.now();
  }

  add(id: bigint, request: Buffer, delayMs: number): void {
    this.#waiting.set(id, { request: Buffer.from(request), dueMs: performance.now() + delayMs, isSignalled: false });
  }

  /** Returns the request if it is aborted. */
  signal(id: bigint): Buffer | undefined {
    const delayed = this.#waiting.get(id);
    if (delayed !== undefined) delayed.isSignalled = true;
    return this.#isHalting && this.#waiting.delete(id) ? delayed?.request : undefined;
  }

  /** Ends the waits that no rule calls for any more, and those that no signal could abort. */
  update({ isSlow, isHalting }: { readonly isSlow: boolean; readonly isHalting: boolean }): void {
    this.#isHalting = isHalting;
    for (const it of this.#waiting.values()) if (!isSlow || (isHalting && it.isSignalled)) it.dueMs = 0;
  }

  *takeDue(): Iterable<Buffer> {
    for (const [id, { request, dueMs }] of this.#waiting)
      if (dueMs <= performance.now() && this.#waiting.delete(id)) yield request;
  }
}
