/**
 * Watches the log's stream: who leads it, whether it is still the region's log, and for how long its leader has been
 * silent.
 */

import type { NatsConnection } from "@nats-io/nats-core";
import { pause } from "@steppe/concurrency";
import { type Clock, type Logger, SteppeError } from "@steppe/model";
import { LogGapError, SILENCE_MAX_MS } from "../log.ts";
import { noQuorum } from "../proposer/proposals.ts";
import { ERR, JetStreamRefusal, LEADER_ELECTED, type StreamState, streamState } from "./jetstream-api.ts";
import type { NatsLink } from "./nats-link.ts";
import type { NatsRequests } from "./nats-requests.ts";
import { type HoldsReadLeases, StreamLeader } from "./stream-leader.ts";

export interface StreamWatchOptions {
  readonly connection: NatsConnection;
  readonly requests: NatsRequests;
  readonly link: NatsLink;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stream: string;
  /** Creation time, which distinguishes the stream from a recreated stream of the same name. */
  readonly created: string;
  readonly replicas: number;
  /** Timeout of one request. A cluster without a leader does not respond at all. */
  readonly requestTimeoutMs: number;
  readonly holdsReadLeases: HoldsReadLeases | undefined;
}

/**
 * This process counts as partitioned once the stream's leader has been silent for this long. An election takes 4 to 9
 * s, so by then either the connected NATS node is partitioned or there is no quorum.
 */
const LEADER_SILENCE_MAX_MS = 10_000;
/** Time allowed for reaching the leader through each further NATS node: enough for one dial and two requests. */
const NEXT_NODE_MS = 4000;
/** Polling intervals: while the leader responds, and while it is silent. */
const WATCH_MS = 2000;
const WATCH_SILENT_MS = 500;
const RETRY_MS = 100;

export class StreamWatch {
  readonly leader: StreamLeader;
  readonly #options: StreamWatchOptions;
  readonly #closed = new AbortController();
  readonly #replaced = new AbortController();
  readonly #breakListeners = new Set<(why: string) => void>();
  #unbroken = new AbortController();
  #isWatching = false;
  /** When a leader was last known to hear from a majority, on the monotonic clock. */
  #heardMs: number;
  /**
   * When NATS last reported that the stream does not exist. Switching nodes would not help then, and the reconnect
   * would restart the servers' wait to confirm that the log is lost.
   */
  #missedMs = Number.NEGATIVE_INFINITY;

  constructor(options: StreamWatchOptions) {
    this.#options = options;
    this.leader = new StreamLeader(options.holdsReadLeases);
    this.#heardMs = options.clock.monotonicMs();
    const { connection, link, logger, stream } = options;
    link.onDown(() => this.#follow(undefined, "the connection to the log was lost"));
    // The election advisory arrives before any response from the new leader. An unclustered NATS server has no
    // elections; its restart shows as a lost connection.
    const elected = connection.subscribe(LEADER_ELECTED + stream, {
      callback: (error, message) => {
        if (error) return logger.debug({ err: error }, "not told of new leaders of the log");
        this.#follow(message.json<{ leader?: string }>().leader, "the log has a new leader");
      },
    });
    this.#closed.signal.addEventListener("abort", () => elected.unsubscribe(), { once: true });
  }

  /** Aborts once this log is known to have been replaced by a newer log. */
  get replaced(): AbortSignal {
    return this.#replaced.signal;
  }

  /** As `RegionLog.onBreak`. */
  onBreak(listener: (why: string) => void): () => void {
    this.#breakListeners.add(listener);
    return () => this.#breakListeners.delete(listener);
  }

  /** Returns a signal that aborts at the next lost connection or leader change. */
  untilBreak(): AbortSignal {
    return this.#unbroken.signal;
  }

  /** Notes that the leader acknowledged an append. `term` is the value of `leader.term` when the append was sent. */
  tookRecord(term: number): void {
    this.heard();
    this.leader.tookRecord(term);
  }

  /** Notes that the leader has committed a record. With a slow disk, it may answer no query in time meanwhile. */
  heard(): void {
    this.#heardMs = this.#options.clock.monotonicMs();
  }

  /** Notes that the stream is sealed, which means that a newer log replaces this log. */
  markSealed(): void {
    this.#replaced.abort();
  }

  /** Fetches the stream's state, without retrying on errors. Rejects with `LogGapError` if the log was replaced. */
  async ask(signal?: AbortSignal): Promise<StreamState> {
    const { requests, stream, created, clock, requestTimeoutMs } = this.#options;
    const state = await streamState(requests, stream, requestTimeoutMs, signal).catch((error: unknown) => {
      if (error instanceof JetStreamRefusal && error.code === ERR.streamNotFound) this.#missedMs = clock.monotonicMs();
      throw error;
    });
    this.#heardMs = Math.max(this.#heardMs, clock.monotonicMs() - state.majorityHeardMs);
    if (state.sealed || state.created !== created) {
      this.#replaced.abort();
      throw new LogGapError("the region has switched to a different log");
    }
    if (this.leader.answered(state)) this.#break("the log's leader changed");
    return state;
  }

  /** Fetches the stream's state, with retries. Rejects with `no-quorum` if no leader responds within `timeoutMs`. */
  async state(timeoutMs: number, signal?: AbortSignal): Promise<StreamState> {
    const { clock } = this.#options;
    const deadline = clock.monotonicMs() + timeoutMs;
    for (;;) {
      signal?.throwIfAborted();
      if (this.#closed.signal.aborted) throw new Error("the log is closed");
      try {
        return await this.ask(signal);
      } catch (error) {
        if (error instanceof LogGapError) throw replaced(error);
        signal?.throwIfAborted();
        const cutOff = this.silenceMs() > SILENCE_MAX_MS;
        if (cutOff || clock.monotonicMs() >= deadline) throw noQuorum(error);
        await clock.after(RETRY_MS, signal);
      }
    }
  }

  silenceMs(): number {
    const leaderMs = this.#isWatching ? this.#options.clock.monotonicMs() - this.#heardMs : 0;
    return leaderMs > LEADER_SILENCE_MAX_MS ? leaderMs : this.#options.link.silenceMs();
  }

  /**
   * Polls the stream until the log is closed or replaced, because a consumer is not notified when its stream is sealed
   * or its NATS node is partitioned. While the leader is silent, reconnects to one node after another.
   */
  start(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    this.#heardMs = this.#options.clock.monotonicMs();
    void this.#run(AbortSignal.any([this.#closed.signal, this.#replaced.signal]));
  }

  close(): void {
    this.#closed.abort();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, connection, link, logger, replicas } = this.#options;
    let movedMs = Number.NEGATIVE_INFINITY;
    let leftServer: string | undefined;
    while (!signal.aborted) {
      // A NATS node may have several addresses. If the reconnect reached the same node again, move on immediately.
      const nextMs = connection.info?.server_id === leftServer ? 0 : NEXT_NODE_MS;
      const lastContactMs = Math.max(this.#heardMs, this.#missedMs);
      const stayUntilMs = Math.max(lastContactMs + LEADER_SILENCE_MAX_MS, movedMs + nextMs);
      if (clock.monotonicMs() >= stayUntilMs && replicas > 1 && link.connected) {
        movedMs = clock.monotonicMs();
        leftServer = connection.info?.server_id;
        logger.warn({ server: connection.getServer() }, "no response from the log's leader; trying another NATS node");
        await connection.reconnect();
      }
      const isSilent = clock.monotonicMs() - this.#heardMs > 2 * WATCH_MS;
      await pause(clock, isSilent ? WATCH_SILENT_MS : WATCH_MS, signal);
      if (!signal.aborted) this.ask(signal).catch(() => undefined);
    }
    this.#isWatching = false;
  }

  #follow(leader: string | undefined, why: string): void {
    this.leader.became(leader);
    this.#break(why);
  }

  #break(why: string): void {
    const broken = this.#unbroken;
    this.#unbroken = new AbortController();
    broken.abort();
    if (this.#closed.signal.aborted || this.#breakListeners.size === 0) return;
    // Fail the pending requests instead of resending them: the listeners decide when a retry is safe.
    this.#options.requests.abandon(why);
    for (const listener of [...this.#breakListeners]) listener(why);
  }
}

function replaced(cause: LogGapError): SteppeError {
  return new SteppeError("no-quorum", "No cluster leader: the region's log was replaced by another", { cause });
}
