import { type JetStreamManager, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/nats-core";
import { type Clock, isAtLeast, type Logger, messageOf } from "@steppe/model";
import { type LogIdentity, markOf, type RecordMark } from "../identity.ts";
import {
  AppendError,
  LogGapError,
  type LogReplica,
  type LogSpan,
  PayloadTooLargeError,
  type RegionLog,
  type SnapshotData,
  type SnapshotStream,
} from "../log.ts";
import { deleteRange, mayPurge } from "../old-nats/truncate.ts";
import { ERR, getMessage, JetStreamRefusal, lastSequence, parse } from "./jetstream-api.ts";
import { createSnapshotStore, type StreamingSnapshotStore } from "./jetstream-snapshots.ts";
import { type OpenedStream, openStream } from "./jetstream-stream.ts";
import { type Deliver, tailStream } from "./jetstream-tail.ts";
import { payloadLimit } from "./nats-connection.ts";
import { createNatsLink, type NatsLink } from "./nats-link.ts";
import { createNatsRequests, type NatsRequests, RequestError } from "./nats-requests.ts";
import { logNames, type RegionNames, regionNames } from "./region-name.ts";
import type { HoldsReadLeases } from "./stream-leader.ts";
import { StreamWatch } from "./stream-watch.ts";

export interface JetStreamLogOptions {
  /** Owned by the caller: closing the log leaves the connection open. */
  readonly connection: NatsConnection;
  readonly region: string;
  /** Replica count if the stream has to be created: 1, 3 or 5. */
  readonly replicas: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Index before the first record if the stream has to be created. Default 0. */
  readonly base?: number;
  /** An existing log to open. Defaults to the region's newest log. */
  readonly identity?: LogIdentity;
  /** Whether to create a log if the region has none (the default), or to wait for a log to appear. */
  readonly create?: boolean;
  /** How long an append waits for its acknowledgement, milliseconds; default 5 s. */
  readonly ackTimeoutMs?: number;
  /**
   * Interval at which an unacknowledged append is resent. Default 1 s. A leader that hangs closes no connection, so
   * nothing else would make this server try its successor. `apply` ignores the copies, but each costs NATS a sync, so
   * on a slow log the first resend waits for the caller's grace period.
   */
  readonly resendMs?: number;
  /** How long to wait for a cluster that is still coming up, milliseconds; default 30 s. */
  readonly openTimeoutMs?: number;
  /** Absent with an outside NATS. `lastIndex` then returns undefined for a replicated stream. */
  readonly holdsReadLeases?: HoldsReadLeases | undefined;
  /** The sync time that a NATS node's server reports. Absent with an outside NATS. */
  readonly syncMsOf?: ((node: string) => number) | undefined;
}

const ACK_TIMEOUT_MS = 5000;
const OPEN_TIMEOUT_MS = 30_000;
/** Timeout of one JetStream API request. A cluster without a leader does not respond at all. */
const REQUEST_TIMEOUT_MS = 2000;
/**
 * Interval at which an unacknowledged append is resent, because a hung stream leader may be replaced without notice.
 * Longer than a write takes on a sound disk.
 */
const RESEND_MS = 1000;
/** The grace of an append to a stream of one replica, which has no other leader to try, and syncs each copy by itself. */
const LONE_GRACE_TIMEOUTS = 6;
/** Room for the subject and headers, which nats-server counts towards the message size. */
const PAYLOAD_HEADROOM = 4096;

/** Error codes for an exceeded storage limit of the NATS servers or the account. */
const NO_ROOM: ReadonlySet<number> = new Set([
  ERR.accountResources,
  ERR.insufficientResources,
  ERR.memoryResources,
  ERR.storageResources,
]);

/** Error codes that guarantee that the message was not stored. */
const NOT_STORED: ReadonlySet<number> = new Set([
  ...NO_ROOM,
  ERR.notEnabledForAccount,
  ERR.messageTooLarge,
  ERR.streamNotFound,
  ERR.notEnabled,
  ERR.headerTooLarge,
  ERR.sealed,
]);

/** Opens the region's log. Rejects when the NATS cluster does not serve it in time. */
export async function openJetStreamLog(options: JetStreamLogOptions): Promise<RegionLog> {
  const { connection, clock, logger } = options;
  const names = regionNames(options.region);
  const link = createNatsLink(connection, clock);
  const requests = createNatsRequests(connection, link, clock);
  try {
    const manager = await jetstreamManager(connection, { checkAPI: false, timeout: REQUEST_TIMEOUT_MS * 2 });
    const stream = await openStream(requests, manager, clock, logger, {
      names,
      replicas: options.replicas,
      base: options.base ?? 0,
      identity: options.identity,
      create: options.create ?? true,
      openTimeoutMs: options.openTimeoutMs ?? OPEN_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
    return new JetStreamLog(options, names, link, requests, manager, stream);
  } catch (error) {
    requests.close();
    link.close();
    throw error;
  }
}

class JetStreamLog implements RegionLog {
  readonly identity: LogIdentity;
  readonly #options: JetStreamLogOptions;
  readonly #names: Pick<RegionNames, "stream" | "logSubject" | "snapshotPrefix">;
  readonly #link: NatsLink;
  readonly #requests: NatsRequests;
  readonly #manager: JetStreamManager;
  readonly #stream: OpenedStream;
  readonly #watch: StreamWatch;
  readonly #snapshots: StreamingSnapshotStore;
  readonly #payloadLimit: () => number;
  readonly #closed = new AbortController();
  /** Largest index that this process saw acknowledged or delivered. */
  #highest = 0;

  constructor(
    options: JetStreamLogOptions,
    names: RegionNames,
    link: NatsLink,
    requests: NatsRequests,
    manager: JetStreamManager,
    stream: OpenedStream,
  ) {
    const { connection, clock, logger, replicas } = options;
    this.#options = options;
    this.identity = stream.identity;
    this.#names = logNames(names, stream.identity);
    this.#link = link;
    this.#requests = requests;
    this.#manager = manager;
    this.#stream = stream;
    this.#payloadLimit = payloadLimit(connection);
    this.#watch = new StreamWatch({
      connection,
      requests,
      link,
      clock,
      logger,
      stream: this.#names.stream,
      created: stream.created,
      replicas,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      holdsReadLeases: options.holdsReadLeases,
    });
    this.#snapshots = createSnapshotStore({
      connection,
      manager,
      clock,
      prefix: this.#names.snapshotPrefix,
      logStream: this.#names.stream,
      replicas,
      retryTimeoutMs: options.openTimeoutMs ?? OPEN_TIMEOUT_MS,
    });
  }

  get created(): string {
    return this.#stream.created;
  }

  get payloadMax(): number {
    return this.#payloadLimit() - PAYLOAD_HEADROOM;
  }

  async append(payload: Uint8Array, signal?: AbortSignal, callersGraceMs?: () => number): Promise<number> {
    if (payload.length > this.payloadMax) throw new PayloadTooLargeError(payload.length, this.payloadMax);
    if (this.#closed.signal.aborted) throw new AppendError("refused", "the log is closed");
    const before = this.#highest;
    const { term } = this.#watch.leader;
    const { resendMs = RESEND_MS, replicas } = this.#options;
    const leastMs = replicas === 1 ? LONE_GRACE_TIMEOUTS * this.#timeoutMs : 0;
    // A new leader has never seen the record, however slow the old one was.
    const graceMs =
      callersGraceMs && (() => (term === this.#watch.leader.term ? Math.max(callersGraceMs(), leastMs) : 0));
    try {
      const answer = await this.#requests.request(this.#names.logSubject, payload, this.#timeoutMs, signal, {
        resendMs,
        graceMs,
      });
      const ack = parse<{ stream: string; seq: number }>(answer);
      const index = this.#acknowledged(ack.stream, this.identity.base + ack.seq, before);
      this.#watch.tookRecord(term);
      return index;
    } catch (error) {
      if (error instanceof JetStreamRefusal && error.code === ERR.sealed) this.#watch.markSealed();
      throw error instanceof AppendError ? error : appendError(error);
    }
  }

  leaderSyncMs(): number {
    const { name } = this.#watch.leader;
    return name === undefined ? 0 : (this.#options.syncMsOf?.(name) ?? 0);
  }

  async tail(after: number, deliver: Deliver, signal: AbortSignal, seen?: RecordMark): Promise<void> {
    const { connection, clock, logger } = this.#options;
    const context = {
      connection,
      requests: this.#requests,
      link: this.#link,
      clock,
      logger,
      stream: this.#names.stream,
      created: this.#stream.created,
      base: this.identity.base,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      received: (index: number) => {
        this.#saw(index);
        this.#watch.heard();
      },
      untilBreak: () => this.#watch.untilBreak(),
    };
    const { replaced } = this.#watch;
    const stop = AbortSignal.any([signal, this.#closed.signal, replaced]);
    this.#watch.start();
    await tailStream(context, after, deliver, stop, seen);
    if (signal.aborted) return;
    if (replaced.aborted) throw new LogGapError("the region has switched to a different log");
    throw new Error("the log is closed");
  }

  async lastIndex(signal?: AbortSignal): Promise<number | undefined> {
    const lastSeq = (await this.#lastOfTrustedLeader()) ?? (await this.#lastOfState(signal));
    return lastSeq === undefined ? undefined : Math.max(this.identity.base + lastSeq, this.#highest);
  }

  async #lastOfTrustedLeader(): Promise<number | undefined> {
    const { leader } = this.#watch;
    const { clock } = this.#options;
    if (!leader.isTrusted(clock.monotonicMs())) return undefined;
    const { term } = leader;
    const lastSeq = await lastSequence(this.#requests, this.#names.logSubject).catch(() => undefined);
    return term === leader.term && leader.isTrusted(clock.monotonicMs()) ? lastSeq : undefined;
  }

  async #lastOfState(signal: AbortSignal | undefined): Promise<number | undefined> {
    const { leader } = this.#watch;
    const { clock, connection } = this.#options;
    if (!leader.isWorthAsking()) return undefined;
    const askedMs = clock.monotonicMs();
    const state = await this.#watch.state(this.#timeoutMs, signal);
    if (!leader.knowsEnd(state)) return undefined;
    // Before nats-server 2.12, `lastSequence` is not usable, so every read fetches the stream's state.
    if (isAtLeast(connection.info?.version ?? "", "2.12")) leader.trust(state, askedMs);
    return state.lastSeq;
  }

  async firstIndex(signal?: AbortSignal): Promise<number> {
    return this.identity.base + (await this.#watch.state(this.#timeoutMs, signal)).firstSeq;
  }

  async span(signal?: AbortSignal): Promise<LogSpan | undefined> {
    const { base } = this.identity;
    try {
      const { firstSeq, lastSeq } = await this.#watch.ask(signal);
      return { first: base + firstSeq, last: base + lastSeq };
    } catch (error) {
      if (error instanceof JetStreamRefusal && error.code === ERR.streamNotFound) return undefined;
      throw error;
    }
  }

  async markAt(index: number, signal?: AbortSignal): Promise<RecordMark | undefined> {
    const seq = index - this.identity.base;
    const payload = await getMessage(this.#requests, this.#names.stream, seq, REQUEST_TIMEOUT_MS, signal);
    return payload && markOf({ index, payload });
  }

  onBreak(listener: (why: string) => void): () => void {
    return this.#watch.onBreak(listener);
  }

  async truncate(index: number): Promise<void> {
    const { connection } = this.#options;
    const { firstSeq, lastSeq, replicas } = await this.#watch.state(this.#timeoutMs);
    const { base } = this.identity;
    // Purging beyond the end would advance the stream's sequence.
    if (index > base + lastSeq) throw new RangeError(`cannot truncate to ${index}: the log ends at ${base + lastSeq}`);
    const last = index - base;
    if (last < firstSeq) return;
    const { stream } = this.#names;
    if (mayPurge(replicas, connection.info?.version ?? "")) {
      await this.#manager.streams.purge(stream, { seq: last + 1 });
      return;
    }
    await deleteRange({ requests: this.#requests, stream, requestTimeoutMs: REQUEST_TIMEOUT_MS }, firstSeq, last);
  }

  saveSnapshot(index: number, data: SnapshotData): Promise<void> {
    return this.#snapshots.save(index, data);
  }

  loadSnapshot(): Promise<{ readonly index: number; readonly data: Uint8Array } | undefined> {
    return this.#snapshots.load();
  }

  readSnapshot<T>(take: (snapshot: SnapshotStream) => Promise<T>): Promise<T | undefined> {
    return this.#snapshots.read(take);
  }

  async replicas(signal?: AbortSignal): Promise<readonly LogReplica[]> {
    return (await this.#watch.state(this.#timeoutMs, signal)).members;
  }

  silenceMs(): number {
    return this.#watch.silenceMs();
  }

  async close(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    this.#watch.close();
    this.#requests.close();
    this.#link.close();
  }

  /** Timeout of an append, and of a stream state query including its retries. */
  get #timeoutMs(): number {
    return this.#options.ackTimeoutMs ?? ACK_TIMEOUT_MS;
  }

  #saw(index: number): void {
    if (index > this.#highest) this.#highest = index;
  }

  // Validates an acknowledgement: a stream that was lost and recreated acknowledges indexes that were already used.
  #acknowledged(stream: string, index: number, before: number): number {
    const { stream: expected } = this.#names;
    if (stream !== expected)
      throw new AppendError("unknown", `stream ${stream} stored the entry instead of ${expected}`);
    if (index <= before) {
      const text = `the log index went backwards: a new entry got index ${index} after index ${before} had been seen`;
      this.#options.logger.error({ stream, index, before }, text);
      throw new AppendError("unknown", text);
    }
    this.#saw(index);
    return index;
  }
}

function appendError(error: unknown): AppendError {
  const text = messageOf(error);
  const isFull = error instanceof JetStreamRefusal && NO_ROOM.has(error.code);
  const obstacle = isFull ? `NATS storage for the region's log is full (${text})` : undefined;
  return new AppendError(certainlyNotStored(error) ? "refused" : "unknown", text, { cause: error, obstacle });
}

function certainlyNotStored(error: unknown): boolean {
  if (error instanceof RequestError) return error.reason !== "no-answer";
  if (!(error instanceof JetStreamRefusal) || error.repeated) return false;
  // `storeFailed` means either a full stream (certainly not stored) or a disk failure (outcome unknown).
  if (error.code === ERR.storeFailed) return /^maximum (messages|bytes)/.test(error.message);
  return NOT_STORED.has(error.code);
}
