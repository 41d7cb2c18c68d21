/**
 * A NATS node that is cut off from the others of its cluster, and not from the process that is connected to it. It
 * takes nothing any more, and goes on answering questions about the logs out of what it had.
 */
import { type LogIdentity, type LogReplica, type ReadLeases, sameLog } from "@steppe/log";
import type { SeededRandom } from "../kernel/random.ts";
import type { LogStream, StreamTold } from "./stream.ts";

/** What the node was when it was cut off. */
export type CutOffAs =
  /** It takes itself for the leader until it notices that it hears from nobody. */
  | "leader"
  /** It waits for a leader, and then answers as one of several members that have none. */
  | "follower"
  /** It still leads one of two followers, which has just helped to elect the other. */
  | "outvoted";

/** NATS's own times. */
const NOTICED_MS = [10_000, 20_000] as const;
export const ELECTION_MS: readonly [number, number] = [4000, 9000];

export interface CutOff {
  readonly as: CutOffAs;
  /** Of the server that is connected to it, where the others start an election early. */
  readonly leases?: ReadLeases | undefined;
  /** For so long, answers that its followers sent before the cut still arrive. */
  readonly lateMs: number;
}

export class CutOffNode {
  readonly place: string;
  readonly leases: ReadLeases | undefined;
  /** Of the leader when it was cut off. */
  readonly #leader: string;
  readonly sinceMs: number;
  readonly #streams: readonly LogStream[];
  readonly #as: CutOffAs;
  readonly #heardUntilMs: number;
  /** When it begins to answer that nobody leads. */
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

  /** Undefined: it says nothing. */
  about(log: LogIdentity, nowMs: number): StreamTold | undefined {
    const isLeaderless = nowMs >= this.#leaderlessMs;
    const stream = this.#streams.find(({ identity }) => sameLog(identity, log));
    if (stream === undefined || (this.#as === "follower" && !isLeaderless)) return undefined;
    const silentMs = Math.max(0, nowMs - this.#heardUntilMs) + (this.#as === "outvoted" ? ELECTION_MS[0] : 1);
    const members = [
      copy(this.#leader, !isLeaderless, 0),
      copy("second", false, this.#as === "outvoted" ? 100 : silentMs),
      copy("third", false, silentMs),
    ];
    return { ...stream.told(stream.lastIndex), members };
  }
}

export function copy(name: string, leader: boolean, silentMs: number): LogReplica {
  return { name, leader, current: true, offline: false, lag: 0, silentMs };
}
