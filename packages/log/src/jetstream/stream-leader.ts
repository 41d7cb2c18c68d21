/**
 * Who leads the log's stream, and what that leader's word is worth.
 *
 * A NATS node that is cut off from the others goes on answering questions about the stream from its own copy: for 10 to
 * 20 s as the leader, if it was that, and then as one of a stream without a leader. Meanwhile the others elect another
 * leader and acknowledge writes. But each answer tells when the leader last heard from its followers.
 *
 * 1. An answer counts when its leader heard from a majority within `HEARD_MS`.
 * 2. Where the log ends is told only by a leader that heard from all its followers within that time: one that does
 *    not hear the leader is elected with the votes of those that do.
 * 3. And only by one that took a record of this process since it began to lead: nats-server before 2.11 answers
 *    before it has applied all that the leader before it had acknowledged.
 * 4. Until `HEARD_MS` after it heard from them, nobody else can have been elected. So long a leader that met 2 and 3 is
 *    believed without saying again whom it hears.
 * 5. With several replicas, 2 and 4 hold only under read leases (`read-leases.ts`). NATS counts from when an answer
 *    arrived, however long ago it was sent, and only a lease's round trip shows that messages are not late. An outside
 *    NATS has no servers to grant leases, so its leader never tells where the log ends.
 */
import type { LogReplica } from "../log.ts";

/**
 * A follower stands for election at the soonest 4 s after it last heard from the leader (`minElectionTimeout` in
 * nats-server's raft.go). One of those seconds is left for its answer to arrive. An idle leader sends a heartbeat
 * every 2 s.
 */
const HEARD_MS = 3000;

/** What an answer about the stream says of its copies. */
export interface CopiesTold {
  /** How many the stream is configured to have. */
  readonly replicas: number;
  readonly copies: readonly LogReplica[];
}

/**
 * Milliseconds since the leader that answered had last heard from a majority, itself included; undefined when the
 * answer does not count.
 */
export function majorityHeardMs(told: CopiesTold): number | undefined {
  const heardMs = lastHeardMs(told.copies, Math.floor(votersOf(told) / 2) + 1);
  return heardMs < HEARD_MS ? heardMs : undefined;
}

/** While replicas are moved or their number changes, the group and its configuration differ. */
function votersOf({ replicas, copies }: CopiesTold): number {
  return Math.max(replicas, copies.length);
}

function nodesOf({ copies }: CopiesTold): string[] {
  return copies.map(({ name }) => name);
}

/** Milliseconds since the leader last heard from `count` nodes, itself included; infinite when nobody leads. */
function lastHeardMs(copies: readonly LogReplica[], count: number): number {
  if (!copies.some(({ leader }) => leader)) return Number.POSITIVE_INFINITY;
  const followers = copies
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
  #believedUntilMs = Number.NEGATIVE_INFINITY;
  #lastAnswer: CopiesTold | undefined;

  constructor(holdsReadLeases: HoldsReadLeases = () => false) {
    this.#holdsReadLeases = holdsReadLeases;
  }

  /** Another number for each stretch of time in which one leader was known. */
  get term(): number {
    return this.#term;
  }

  /** From now on this one leads; undefined: it is not known who does. */
  became(name: string | undefined): void {
    this.#name = name;
    this.#term++;
    this.#tookRecord = false;
    this.#believedUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Takes note of an answer that counts. True when another leader than the one known gave it. */
  answered(told: CopiesTold): boolean {
    this.#lastAnswer = told;
    const name = told.copies.find(({ leader }) => leader)?.name;
    if (name === this.#name) return false;
    const isOther = this.#name !== undefined;
    this.became(name);
    return isOther;
  }

  /** A record was acknowledged that was sent in that term. */
  tookRecord(term: number): void {
    if (term === this.#term && this.#name !== undefined) this.#tookRecord = true;
  }

  /** Rule 5, for the replicas that the last answer named. */
  isWorthAsking(): boolean {
    const told = this.#lastAnswer;
    return told === undefined || votersOf(told) === 1 || this.#holdsReadLeases(nodesOf(told));
  }

  /** Whether the log ends where that answer, the last one that came, says. */
  knowsEnd(told: CopiesTold): boolean {
    if (votersOf(told) === 1) return true;
    const hearsAll = lastHeardMs(told.copies, votersOf(told)) < HEARD_MS;
    return this.#tookRecord && hearsAll && this.#holdsReadLeases(nodesOf(told));
  }

  /** Rule 4, for an answer that `knowsEnd`. `askedMs`: when its question was sent, on the monotonic clock. */
  believe(told: CopiesTold, askedMs: number): void {
    this.#believedUntilMs = askedMs + HEARD_MS - lastHeardMs(told.copies, votersOf(told));
  }

  isBelieved(nowMs: number): boolean {
    return nowMs < this.#believedUntilMs && this.isWorthAsking();
  }
}
