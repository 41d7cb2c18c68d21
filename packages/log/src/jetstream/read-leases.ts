/**
 * Read leases keep default reads fresh although servers may start an election before NATS's election timeout. Pure; all
 * times are on one server's monotonic clock.
 *
 * A read trusts the log's leader while no other leader can have been elected (`stream-leader.ts`), which relies on that
 * timeout. So servers grant each other read leases: promises to start no election for `LEASE_MS`.
 *
 * 1. A server trusts the leader only while it holds a lease from the server of every replica.
 * 2. The holder times a lease from before its request, and the grantor from its response. So the lease expires at the
 *    holder first, regardless of message delays and process pauses.
 * 3. A server starts an election only once its last grant has expired.
 * 4. After starting an election, a server grants no lease until trust in the old leader has also expired by NATS's own
 *    timeout. A newly started process waits as long, since its predecessor may just have started an election.
 * 5. A lease counts only if its grantor has just had a response from the server of every replica. This shows that the
 *    followers' responses to their leader are not delayed, whichever node the holder is on.
 */

const LEASE_MS = 500;
/** The grantor honours a lease 10% longer than the holder uses it, to allow for clock drift. */
const GRANT_MS = 1.1 * LEASE_MS;
/** A leader is trusted for at most 4 s after a follower's last response. The vote request gets 1 s to take effect. */
const AFTER_ELECTION_MS = 5000;

export class ReadLeases {
  /** The leases that this server holds, by the grantor's NATS node. */
  readonly #held: Map<string, { readonly untilMs: number; readonly reached: readonly string[] }> = new Map();
  #grantedUntilMs: number;
  #refusingUntilMs: number;

  constructor(nowMs: number) {
    this.#grantedUntilMs = nowMs + GRANT_MS;
    this.#refusingUntilMs = nowMs + AFTER_ELECTION_MS;
  }

  /**
   * Records a lease from `node`, requested at `askedMs`. `reached` lists the nodes that the grantor reached (rule 5).
   */
  received(node: string, askedMs: number, reached: readonly string[]): void {
    this.#held.set(node, { untilMs: askedMs + LEASE_MS, reached });
  }

  areHeld(nodes: readonly string[], nowMs: number): boolean {
    return nodes.every((node) => {
      const lease = this.#held.get(node);
      return lease !== undefined && nowMs < lease.untilMs && nodes.every((other) => lease.reached.includes(other));
    });
  }

  /** Grants a lease, or returns false if an election may have started recently (rule 4). */
  grant(nowMs: number): boolean {
    if (nowMs < this.#refusingUntilMs) return false;
    this.#grantedUntilMs = nowMs + GRANT_MS;
    return true;
  }

  /** When the last grant expires. This server must not start an election before then. */
  get grantedUntilMs(): number {
    return this.#grantedUntilMs;
  }

  startedElection(nowMs: number): void {
    this.#refusingUntilMs = nowMs + AFTER_ELECTION_MS;
  }
}
