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
 *
 * A refused connection is no substitute for a lease, because a firewall refuses too. These are the ways in which an
 * election can start (raft.go in nats-server), each with the reason why no server still trusts the old leader:
 *
 * - By NATS's timeout, at least 4 s after a follower last heard a leader. Trust lasts 3 s from the arrival of that
 *   follower's response, and rule 5 bounds the response's delay by a round trip of at most 600 ms.
 * - By a replica's server, after its last grant has expired: rules 1 and 4.
 * - By a replica's server, after its node has known no leader for 4 s. NATS's own timeout could have started it.
 * - By a transfer of leadership, after 10 ms. The leader steps down as it sends the transfer.
 * - Within 800 ms of refusing a vote to a candidate with an older log. That candidate started in one of these ways.
 * - When a group is created. It has had no leader.
 *
 * Two gaps remain. In each, a read can be stale only until this server's leases expire, and only if it has not heard of
 * the new leader:
 *
 * - A follower that is handed the leadership while it has paused applying entries campaigns whenever it resumes, which
 *   can be under a later leader. NATS does not report that state. It matters if that leader is cut off just then.
 * - A lease shows that a link is fast now, not that it was so for the last 3 s. It matters if a link stalls for over 3
 *   s, delivers its backlog just as the follower campaigns, and fails again at once.
 *
 * test/servers/elections.ts reads from a real leader whose packets are dropped or rejected.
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
