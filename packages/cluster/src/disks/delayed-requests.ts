// The FUSE requests that a slow disk delays. A request takes effect only after its delay, so a power loss during a
// delayed sync loses that sync's data.
//
// The kernel can neither stop nor kill a process until its request has a reply. Instead, the kernel sends INTERRUPT
// when the process gets its first signal. A real disk ignores signals, so the request is aborted only if the machine is
// about to crash.

interface Delayed {
  readonly request: Buffer;
  dueMs: number;
  isSignalled: boolean;
}

export class DelayedRequests {
  /** Keyed by the kernel's request ID. */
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

  /** Records that the request's caller got a signal. Returns the request if the signal aborts it. */
  signal(id: bigint): Buffer | undefined {
    const delayed = this.#waiting.get(id);
    if (delayed !== undefined) delayed.isSignalled = true;
    return this.#isHalting && this.#waiting.delete(id) ? delayed?.request : undefined;
  }

  /**
   * Ends all delays once the disk is no longer slow. When the machine is about to crash (`isHalting`), ends the delays
   * of requests whose caller already got a signal, because no second INTERRUPT will arrive to abort them.
   */
  update({ isSlow, isHalting }: { readonly isSlow: boolean; readonly isHalting: boolean }): void {
    this.#isHalting = isHalting;
    for (const it of this.#waiting.values()) if (!isSlow || (isHalting && it.isSignalled)) it.dueMs = 0;
  }

  *takeDue(): Iterable<Buffer> {
    for (const [id, { request, dueMs }] of this.#waiting)
      if (dueMs <= performance.now() && this.#waiting.delete(id)) yield request;
  }
}
