/**
 * What keeps default reads fresh where servers may start an election before NATS's timeout. Pure; times are on one
 * server's monotonic clock.
 *
 * A read trusts the log's leader while no other can have been elected (`stream-leader.ts`), and that counts on NATS's timeout.
 * So servers grant each other read leases: "I start no election for `LEASE_MS`".
 *
 * 1. A server trusts the leader only while it holds a lease from the server of every replica.
 * 2. The holder counts a lease from before it asked, and the grantor from when it answers. So the holder's ends first,
 *    however long a message takes or a process stands still.
 * 3. A server starts an election only once its last grant has expired.
 * 4. It then grants nothing until the old leader can no longer be trusted by NATS's own timeout either. A new process does
 *    the same, since the one before it may just have started an election.
 * 5. A lease counts only if its grantor has just had an answer from the server of every replica. A follower's answers to its
 *    leader are then not late, whichever node the holder is on.
 */

const LEASE_MS = 500;
/** A tenth more, for clocks that run at different rates. */
const GRANT_MS = 1.1 * LEASE_MS;
/** A leader is trusted for at most 4 s after a follower last answered it. One more is for the request to take effect. */
const AFTER_ELECTION_MS = 5000;

export class ReadLeases {
  /** By the grantor's node. */
  readonly #held: Map<string, { readonly untilMs: number; readonly reached: readonly string[] }> = new Map();
  #grantedUntilMs: number;
  #refusingUntilMs: number;

  constructor(nowMs: number) {
    this.#grantedUntilMs = nowMs + GRANT_MS;
    this.#refusingUntilMs = nowMs + AFTER_ELECTION_MS;
  }

  /** `askedMs`: before the request that the grant answers was sent. `reached`: the nodes of rule 5. */
  received(node: string, askedMs: number, reached: readonly string[]): void {
    this.#held.set(node, { untilMs: askedMs + LEASE_MS, reached });
  }

  areHeld(nodes: readonly string[], nowMs: number): boolean {
    return nodes.every((node) => {
      const lease = this.#held.get(node);
      return lease !== undefined && nowMs < lease.untilMs && nodes.every((other) => lease.reached.includes(other));
    });
  }

  /** False: it is refused. */
  grant(nowMs: number): boolean {
    if (nowMs < this.#refusingUntilMs) return false;
    this.#grantedUntilMs = nowMs + GRANT_MS;
    return true;
  }

  /** From then on this server may start an election, unless it grants another lease. */
  get grantedUntilMs(): number {
    return this.#grantedUntilMs;
  }

  startedElection(nowMs: number): void {
    this.#refusingUntilMs = nowMs + AFTER_ELECTION_MS;
  }
}
