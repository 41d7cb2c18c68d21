/**
 * Tracks the leader of the log's stream, and decides when to trust its responses.
 *
 * A partitioned NATS node keeps serving stream info from its own replica: for 10 to 20 s as the leader, if it was the
 * leader, and then as a member of a leaderless stream. Meanwhile the other nodes elect a new leader and acknowledge
 * writes. However, each response reports when the leader last heard from each follower.
 *
 * 1. A response is valid only if the leader heard from a majority within `HEARD_MS`.
 * 2. The last index is trusted only if the leader heard from all followers within that time. A single follower that has
 *    lost contact can be elected with the votes of followers that have not.
 * 3. The leader must also have acknowledged a record from this process since its election. Before nats-server 2.11, a
 *    new leader responds before it has applied everything that its predecessor acknowledged.
 * 4. No other leader can be elected until `HEARD_MS` after that contact with all followers. Until then, a leader that
 *    met rules 2 and 3 stays trusted without another check.
 * 5. With several replicas, rules 2 and 4 hold only under read leases (`read-leases.ts`). NATS measures contact from
 *    when a follower's response arrived, however long ago it was sent, and only a lease's round trip shows that
 *    messages are not delayed. An outside NATS has no servers to grant leases, so its last index is never trusted.
 */
import type { LogReplica } from "../log.ts";

/**
 * A follower campaigns no sooner than 4 s after it last heard from the leader (`minElectionTimeout` in nats-server's
 * raft.go). This limit leaves 1 s of that for the follower's response to arrive. An idle leader sends a heartbeat every
 * 2 s.
 */
const HEARD_MS = 3000;

/** The replication status in a stream info response. */
export interface ReplicationStatus {
  /** The stream's configured replica count. */
  readonly replicas: number;
  readonly members: readonly LogReplica[];
}

/**
 * Milliseconds since the responding leader last heard from a majority, itself included. Undefined if that was too long
 * ago, or there is no leader (rule 1).
 */
export function majorityHeardMs(status: ReplicationStatus): number | undefined {
  const heardMs = lastHeardMs(status.members, Math.floor(votersOf(status) / 2) + 1);
  return heardMs < HEARD_MS ? heardMs : undefined;
}

/** The larger of the configured and the actual group size, which differ while replicas are moved, added or removed. */
function votersOf({ replicas, members }: ReplicationStatus): number {
  return Math.max(replicas, members.length);
}

function nodesOf({ members }: ReplicationStatus): string[] {
  return members.map(({ name }) => name);
}

/** Milliseconds since the leader last heard from `count` nodes, itself included; infinite when nobody leads. */
function lastHeardMs(members: readonly LogReplica[], count: number): number {
  if (!members.some(({ leader }) => leader)) return Number.POSITIVE_INFINITY;
  const followers = members
    .filter(({ leader, silentMs }) => !leader && silentMs > 0)
    .map(({ silentMs }) => silentMs)
    .sort((a, b) => a - b);
  return count <= 1 ? 0 : (followers[count - 2] ?? Number.POSITIVE_INFINITY);
}

/** Whether this server holds a read lease from the server of each of these nodes. */
export type HoldsReadLeases = (nodes: readonly string[]) => boolean;

export class StreamLeader {
  readonly #holdsReadLeases: HoldsReadLeases;
  #name: string | undefined;
  #term = 0;
  #tookRecord = false;
  #trustedUntilMs = Number.NEGATIVE_INFINITY;
  #lastStatus: ReplicationStatus | undefined;

  constructor(holdsReadLeases: HoldsReadLeases = () => false) {
    this.#holdsReadLeases = holdsReadLeases;
  }

  /** The leader's NATS node, if it is known. */
  get name(): string | undefined {
    return this.#name;
  }

  /** A local counter, not Raft's term. Increases whenever the known leader changes or becomes unknown. */
  get term(): number {
    return this.#term;
  }

  /** Starts a new term with the given leader, or with an unknown leader if `name` is undefined. */
  became(name: string | undefined): void {
    this.#name = name;
    this.#term++;
    this.#tookRecord = false;
    this.#trustedUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Records a response that satisfies rule 1. Returns true if its leader differs from a previously known leader. */
  answered(status: ReplicationStatus): boolean {
    this.#lastStatus = status;
    const name = status.members.find(({ leader }) => leader)?.name;
    if (name === this.#name) return false;
    const isOther = this.#name !== undefined;
    this.became(name);
    return isOther;
  }

  /** Notes that an append sent during `term` was acknowledged (rule 3). */
  tookRecord(term: number): void {
    if (term === this.#term && this.#name !== undefined) this.#tookRecord = true;
  }

  /** False if a response could not be trusted anyway, because a known replica's read lease is missing (rule 5). */
  isWorthAsking(): boolean {
    const status = this.#lastStatus;
    return status === undefined || votersOf(status) === 1 || this.#holdsReadLeases(nodesOf(status));
  }

  /** Whether the last index in this response, which must be the latest response, can be trusted (rules 2, 3 and 5). */
  knowsEnd(status: ReplicationStatus): boolean {
    if (votersOf(status) === 1) return true;
    const hearsAll = lastHeardMs(status.members, votersOf(status)) < HEARD_MS;
    return this.#tookRecord && hearsAll && this.#holdsReadLeases(nodesOf(status));
  }

  /** Starts the trust period of rule 4 for a response that passed `knowsEnd`. `askedMs` is the request's send time. */
  trust(status: ReplicationStatus, askedMs: number): void {
    this.#trustedUntilMs = askedMs + HEARD_MS - lastHeardMs(status.members, votersOf(status));
  }

  isTrusted(nowMs: number): boolean {
    return nowMs < this.#trustedUntilMs && this.isWorthAsking();
  }
}
