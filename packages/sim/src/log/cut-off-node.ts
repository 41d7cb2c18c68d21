/**
 * A NATS node that is partitioned from its cluster, but not from its client. The node accepts no more records, and
 * keeps responding to stream info requests from its stale state.
 */
import { type LogIdentity, type LogReplica, type ReadLeases, sameLog } from "@steppe/log";
import type { SeededRandom } from "../kernel/random.ts";
import type { LogStream, StreamInfo } from "./stream.ts";

/** The NATS node's role when the partition began. */
export type CutOffAs =
  /** The node acts as leader until it notices that its followers are silent. */
  | "leader"
  /** The node is silent until its election timeout, and then reports that there is no leader. */
  | "follower"
  /** The node acts as leader and still hears one follower, but that follower has just elected the third node. */
  | "outvoted";

/** NATS's real timeouts: for a leader to notice that it is isolated, and for an election. */
const NOTICED_MS = [10_000, 20_000] as const;
export const ELECTION_MS: readonly [number, number] = [4000, 9000];

export interface CutOff {
  readonly as: CutOffAs;
  /**
   * The read leases (promises to start no election) that the other servers have granted to this NATS node's server. Set
   * only if those servers start an election early, without waiting for NATS's timeout.
   */
  readonly leases?: ReadLeases | undefined;
  /** How long responses that the followers sent before the partition keep arriving. */
  readonly lateMs: number;
}

export class CutOffNode {
  readonly place: string;
  readonly leases: ReadLeases | undefined;
  /** The name of the leader when the partition began. */
  readonly #leader: string;
  readonly sinceMs: number;
  readonly #streams: readonly LogStream[];
  readonly #as: CutOffAs;
  readonly #heardUntilMs: number;
  /** When the node begins to report that there is no leader. */
  readonly #leaderlessMs: number;

  constructor(
    place: string,
    streams: readonly LogStream[],
    leader: string,
    { as, leases, lateMs }: CutOff,
    nowMs: number,
    random: SeededRandom,
  ) {
    this.place = place;
    this.leases = leases;
    this.#leader = leader;
    this.sinceMs = nowMs;
    this.#streams = streams;
    this.#as = as;
    this.#heardUntilMs = nowMs + lateMs;
    this.#leaderlessMs = nowMs + random.between(...(as === "follower" ? ELECTION_MS : NOTICED_MS));
  }

  /** Returns the node's stale stream info, or undefined if the node does not respond. */
  about(log: LogIdentity, nowMs: number): StreamInfo | undefined {
    const isLeaderless = nowMs >= this.#leaderlessMs;
    const stream = this.#streams.find(({ identity }) => sameLog(identity, log));
    if (stream === undefined || (this.#as === "follower" && !isLeaderless)) return undefined;
    const silentMs = Math.max(0, nowMs - this.#heardUntilMs) + (this.#as === "outvoted" ? ELECTION_MS[0] : 1);
    const members = [
      copy(this.#leader, !isLeaderless, 0),
      copy("second", false, this.#as === "outvoted" ? 100 : silentMs),
      copy("third", false, silentMs),
    ];
    return { ...stream.info(stream.lastIndex), members };
  }
}

export function copy(name: string, leader: boolean, silentMs: number): LogReplica {
  return { name, leader, current: true, offline: false, lag: 0, silentMs };
}
