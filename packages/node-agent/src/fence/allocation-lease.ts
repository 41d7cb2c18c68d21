// Renews a singleton's lease for one allocation. All I/O is injected, so the simulator runs this code too.
//
// 1. A grant is timed from before its request was sent, so a slow response can only shorten the lease.
// 2. The epoch never changes.
// 3. `stop` is called at most once. Grants are ignored once `stop` has been called or is overdue.
// 4. A grant restored from a previous agent process lets running tasks continue, but lets no task start.
//
// The node asks, and not the region's leader. Otherwise every election would use up most of the TTL, and the time that
// is left would have to pass from the leader's clock through a server's to the node's. A dead node also ends the
// renewals without anybody having to notice.

import { exponentialMs, pause, within } from "@steppe/concurrency";
import { type Clock, MILLISECOND, singletonTimingOf } from "@steppe/model";
import type { NodeLeaseResponse } from "@steppe/proto";

/** Times are on the lease's monotonic clock. */
export interface LeaseGrant {
  readonly epoch: number;
  readonly signalAtMs: number;
  readonly killAtMs: number;
}

export interface AllocationLeaseDeps {
  readonly clock: Clock;
  /**
   * Calls `RenewLease`; calls may overlap. `server` starts at 0 and is incremented to try another server (see
   * `ServerPool.renewLease`). `epoch` is 0 before the first grant.
   */
  readonly renew: (epoch: number, server: number, signal: AbortSignal) => Promise<NodeLeaseResponse>;
  /** Called for the first grant and for each renewal. */
  readonly granted: (grant: LeaseGrant) => void;
  /** Called when a request was not granted and will be retried. */
  readonly waiting?: (reason: string) => void;
  /** Called when the lease is revoked or about to expire. Must send the tasks their kill signal. */
  readonly stop: (reason: string) => void;
  /** Called after `stop`, at the kill deadline, if the lease was ever granted. Must send the tasks SIGKILL. */
  readonly kill: () => void;
}

/** How long to wait for a response before also trying the next server. Bounds the delay that a hung server causes. */
const HEDGE_AFTER_MS = 1_000;
/** A server gives the voters 2 s, and may first have to admit the allocation in its region's log. */
const REQUEST_TIMEOUT_MS = 5_000;
/** The first retries are quick, because a handover waits for them. */
const BACKOFF = { baseMs: 50, maxMs: 500 };

export class AllocationLease {
  readonly #deps: AllocationLeaseDeps;
  readonly #closed = new AbortController();
  readonly #stopped = new AbortController();
  #grant: LeaseGrant | undefined;
  /** Undefined until this agent process has received a grant. */
  #renewAtMs: number | undefined;
  #failure = "no server has responded";

  /** `restored` is the last grant that a previous agent process received. */
  constructor(deps: AllocationLeaseDeps, restored?: LeaseGrant) {
    this.#deps = deps;
    this.#grant = restored;
  }

  /** The latest grant, which may have expired. */
  get grant(): LeaseGrant | undefined {
    return this.#grant;
  }

  /** Whether a task may start now. */
  get isHeld(): boolean {
    return this.#renewAtMs !== undefined && !this.#stopped.signal.aborted && !this.#isOverdue();
  }

  /** Keeps renewing the lease until `close` or `stop` is called. */
  start(): void {
    if (this.#grant !== undefined) void this.#enforce();
    void this.#keepRenewing();
  }

  /** Calls `stop` if its deadline has passed. The timer alone may fire late after a stall or a suspend. */
  check(): void {
    if (this.#isOverdue()) this.#expire();
  }

  /** Stops renewing. No callback is called afterwards. */
  close(): void {
    this.#closed.abort();
    this.#stopped.abort();
  }

  async #keepRenewing(): Promise<void> {
    const { clock } = this.#deps;
    const { signal } = this.#stopped;
    let server = 0;
    let failures = 0;
    while (!signal.aborted) {
      const responded = new AbortController();
      void this.#request(server).finally(() => responded.abort());
      await pause(clock, HEDGE_AFTER_MS, responded.signal);
      const leftMs = (this.#renewAtMs ?? 0) - clock.monotonicMs();
      failures = this.#renewAtMs !== undefined && leftMs > 0 ? 0 : failures + 1;
      if (failures > 0) server += 1;
      await pause(clock, failures === 0 ? leftMs : exponentialMs(BACKOFF, failures - 1), signal);
    }
  }

  async #request(server: number): Promise<void> {
    const { clock, renew } = this.#deps;
    const sentMs = clock.monotonicMs();
    const late = () => new Error("the server did not respond in time");
    const response = await within(clock, REQUEST_TIMEOUT_MS, late, async (timeout) =>
      renew(this.#grant?.epoch ?? 0, server, AbortSignal.any([timeout, this.#stopped.signal])),
    ).catch((error: Error) => ({ Status: "waiting", Reason: error.message, Epoch: 0, TTL: 0, Age: 0 }));
    this.check();
    if (this.#stopped.signal.aborted) return;
    if (response.Status === "granted") this.#accept(response, sentMs);
    else if (response.Status === "revoked") this.#stop(`The singleton's lease was revoked: ${response.Reason}`);
    else this.#wait(response.Reason);
  }

  #accept({ Epoch: epoch, TTL, Age }: NodeLeaseResponse, sentMs: number): void {
    const before = this.#grant;
    const { renewEveryMs, signalAfterMs, killAfterMs } = singletonTimingOf(TTL);
    const sinceMs = sentMs - Age / MILLISECOND;
    const grant = { epoch, signalAtMs: sinceMs + signalAfterMs, killAtMs: sinceMs + killAfterMs };
    if (before !== undefined && before.epoch !== epoch) {
      this.#stop(`The singleton's lease of epoch ${before.epoch} has ended`);
    } else if (grant.signalAtMs <= this.#deps.clock.monotonicMs()) {
      this.#wait("the grant arrived too late");
    } else {
      // Responses can arrive out of order, so keep the later deadline. A restored grant is always replaced, since a
      // reboot may have reset the clock.
      const isOlder = this.#renewAtMs !== undefined && before !== undefined && before.killAtMs > grant.killAtMs;
      this.#grant = isOlder ? before : grant;
      this.#renewAtMs = Math.max(this.#renewAtMs ?? 0, sentMs + renewEveryMs);
      this.#failure = "no server has responded";
      if (before === undefined) void this.#enforce();
      this.#deps.granted(this.#grant);
    }
  }

  #wait(reason: string): void {
    this.#failure = reason;
    this.#deps.waiting?.(reason);
  }

  async #enforce(): Promise<void> {
    await this.#until("signalAtMs", this.#stopped.signal);
    this.#expire();
    await this.#until("killAtMs", this.#closed.signal);
    if (!this.#closed.signal.aborted) this.#deps.kill();
  }

  /** Waits for a deadline of the grant, which renewals may extend during the wait. */
  async #until(deadline: "signalAtMs" | "killAtMs", signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const leftMs = () => (this.#grant?.[deadline] ?? 0) - clock.monotonicMs();
    // Round up: on a clock that runs at a different rate, ever shorter waits might never reach the deadline.
    while (leftMs() > 0 && !signal.aborted) await pause(clock, Math.ceil(leftMs()), signal);
  }

  #isOverdue(): boolean {
    return this.#grant !== undefined && this.#deps.clock.monotonicMs() >= this.#grant.signalAtMs;
  }

  #expire(): void {
    this.#stop(`The singleton's lease was not renewed in time: ${this.#failure}`);
  }

  #stop(reason: string): void {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort();
    this.#deps.stop(reason);
  }
}
