/** A process's client for one log: `RegionLog` over the simulated network, with the JetStream log's behaviour. */

import { pause } from "@steppe/concurrency";
import {
  AppendError,
  LogGapError,
  type LogIdentity,
  type LogRecord,
  type LogSpan,
  PayloadTooLargeError,
  type RegionLog,
  type SnapshotData,
} from "@steppe/log";
import { GapDetector, markOf, type RecordMark, StreamLeader } from "@steppe/log/internal";
import { SteppeError } from "@steppe/model";
import type { Life } from "../kernel/life.ts";
import { type LogRequests, REQUEST_TIMEOUT_MS, RETRY_MS } from "./requests.ts";
import { snapshotsOf, wholeSnapshot } from "./snapshots.ts";
import type { LogStream, StreamInfo } from "./stream.ts";

/** Small, so that the simulation also exercises the splitting of large plans. */
const PAYLOAD_MAX = 64 * 1024;
/** The maximum number of records in one delivery. */
const BATCH_MAX = 100;
/** The delay before rechecking a stream that is missing, or that ends before a record that was already read. */
const DOUBT_RETRY_MS = 200;
/**
 * The longest that a consumer takes to notice that its log was sealed: closed to appends, for a new log to replace it.
 */
const WATCH_MS = 2000;
/** How often to poll for a log that does not exist yet. */
const OPEN_RETRY_MS = 200;

const CONNECTION = { kept: 1, mayBeLost: false };

type Deliver = (records: readonly LogRecord[]) => void | Promise<void>;

/** Opens the log `identity`, or the region's newest. With `create`, creates a missing first log. Waits for a leader. */
export async function openLogEnd(requests: LogRequests, identity?: LogIdentity, create = false): Promise<LogEnd> {
  const { store, life } = requests;
  const find = () => {
    const found = identity === undefined ? store.newest : store.find(identity);
    if (found === undefined && create) store.create({ epoch: 0, id: "", base: 0 });
    return found ?? store.newest;
  };
  for (;;) {
    try {
      const stream = await requests.runOnLeader(find, undefined, REQUEST_TIMEOUT_MS);
      if (stream !== undefined) return new LogEnd(requests, stream);
    } catch (error) {
      if (!life.isAlive) throw error;
    }
    await life.clock.after(OPEN_RETRY_MS);
  }
}

export class LogEnd implements RegionLog {
  readonly payloadMax = PAYLOAD_MAX;
  readonly identity: LogIdentity;
  readonly #requests: LogRequests;
  /** The creation stamp of the stream that was opened. */
  readonly #created: string;
  readonly #life: Life;
  /** Aborts once this log is known to have been replaced by a newer log. */
  readonly #replaced = new AbortController();
  readonly #leader: StreamLeader = new StreamLeader((nodes) => this.#holdsReadLeases(nodes));
  #needsReadLeases = true;
  #highest = 0;

  constructor(requests: LogRequests, { identity, created }: LogStream) {
    requests.onBreak(() => this.#leader.became(undefined));
    this.identity = identity;
    this.#requests = requests;
    this.#created = created;
    this.#life = requests.life;
  }

  async append(payload: Uint8Array, signal?: AbortSignal, graceMs?: () => number): Promise<number> {
    if (payload.length > PAYLOAD_MAX) throw new PayloadTooLargeError(payload.length, PAYLOAD_MAX);
    if (this.#requests.closed.aborted) throw new AppendError("refused", "the log is closed");
    const before = this.#highest;
    const { term } = this.#leader;
    const fate = await this.#requests.append(this.identity, payload.slice(), signal, graceMs);
    if (fate.kind === "refused") {
      if (fate.sealed) this.#replaced.abort();
      throw new AppendError("refused", fate.sealed ? "the log is sealed" : "no stream leader");
    }
    if (fate.kind === "dropped") throw new AppendError("unknown", "no answer");
    if (fate.index <= before) throw new AppendError("unknown", `the log went back: ${fate.index} after ${before}`);
    this.#saw(fate.index);
    this.#leader.tookRecord(term);
    return fate.index;
  }

  /** Only a NATS node that a server runs has its syncs timed. */
  leaderSyncMs(): number {
    const { isOutside, syncMs } = this.#requests.store;
    return isOutside ? 0 : syncMs;
  }

  async tail(after: number, deliver: Deliver, signal: AbortSignal, seen?: RecordMark): Promise<void> {
    const { clock } = this.#life;
    const stop = AbortSignal.any([signal, this.#requests.closed, this.#replaced.signal]);
    const gap = new GapDetector({ clock, stream: this.#requests.store.place, created: this.#created, base: 0 });
    let at = after;
    let known = seen?.index === after ? seen : undefined;
    while (!stop.aborted) {
      const pauseMs = await this.#begin(gap, at + 1, stop);
      if (pauseMs !== undefined) {
        await pause(clock, pauseMs, stop);
        continue;
      }
      const session = new Session(this.#requests, this.identity, this.#created, known);
      for (let records = await session.next(at, stop); records !== undefined; records = await session.next(at, stop)) {
        const last = records.at(-1) as LogRecord;
        this.#saw(last.index);
        await deliver(records);
        [at, known] = [last.index, markOf(last)];
      }
    }
    if (signal.aborted) return;
    if (this.#replaced.signal.aborted) throw new LogGapError("the region follows another log now");
    throw new Error("the log is closed");
  }

  async lastIndex(signal?: AbortSignal): Promise<number | undefined> {
    if (!this.#leader.isWorthAsking()) return undefined;
    const info = await this.#state(signal);
    return this.#leader.knowsEnd(info) ? Math.max(info.lastIndex, this.#highest) : undefined;
  }

  /** Like `lastIndex`, but trusts any NATS node that responds. A deliberate bug, for mutation testing. */
  async lastIndexByHearsay(signal?: AbortSignal): Promise<number> {
    const info = await this.#requests.persist(() => this.#requests.hearsay(this.identity, signal), signal);
    return Math.max(info?.lastIndex ?? 0, this.#highest);
  }

  /** A deliberate bug, for mutation testing: trusts the log's leader even if another may have been elected. */
  ignoreReadLeases(): void {
    this.#needsReadLeases = false;
  }

  async firstIndex(signal?: AbortSignal): Promise<number> {
    return (await this.#state(signal)).firstIndex;
  }

  async span(signal?: AbortSignal): Promise<LogSpan | undefined> {
    const info = await this.#requests.about(this.identity, signal);
    if (info === undefined) return undefined;
    this.#leader.answered(info);
    if (this.#isOurs(info)) return { first: info.firstIndex, last: info.lastIndex };
    this.#replaced.abort();
    throw new LogGapError("the region follows another log now");
  }

  async markAt(index: number, signal?: AbortSignal): Promise<RecordMark | undefined> {
    const { store } = this.#requests;
    const record = await this.#requests.runOnLeader(
      () => store.find(this.identity)?.at(index),
      signal,
      REQUEST_TIMEOUT_MS,
    );
    return record && markOf(record);
  }

  onBreak(listener: (why: string) => void): () => void {
    return this.#requests.onBreak(listener);
  }

  async truncate(index: number): Promise<void> {
    await this.#state();
    await this.#requests.runOnLeader(() => this.#requests.store.truncate(this.identity, index));
  }

  async saveSnapshot(index: number, data: SnapshotData): Promise<void> {
    await snapshotsOf(this.#requests, this.identity).save(index, await wholeSnapshot(data));
  }

  loadSnapshot(): Promise<{ readonly index: number; readonly data: Uint8Array } | undefined> {
    return snapshotsOf(this.#requests, this.identity).load();
  }

  silenceMs(): number {
    return this.#requests.silenceMs();
  }

  async close(): Promise<void> {
    this.#requests.close();
  }

  /**
   * Read leases are the other servers' promises to start no NATS election, so that a read can trust the log's leader. A
   * NATS that the servers do not run has none. In the servers' own NATS, their expiry is simulated only before an
   * election that the servers start early. At other times they count as held, which is the worst case.
   */
  #holdsReadLeases(nodes: readonly string[]): boolean {
    if (!this.#needsReadLeases) return true;
    const { store } = this.#requests;
    const leases = store.cutOffNodeOf(this.#life.name)?.leases;
    return !store.isOutside && (leases?.areHeld(nodes, this.#life.kernel.nowMs) ?? true);
  }

  #saw(index: number): void {
    this.#highest = Math.max(this.#highest, index);
  }

  /** Checks the stream before reading from `next`. Returns the milliseconds until a retry, or undefined to proceed. */
  async #begin(gap: GapDetector, next: number, stop: AbortSignal): Promise<number | undefined> {
    let info: StreamInfo | undefined;
    try {
      info = await this.#requests.about(this.identity, stop);
    } catch {
      // The log has no leader, or the request timed out.
      return RETRY_MS;
    }
    if (info === undefined) gap.vanished();
    if (info === undefined) return DOUBT_RETRY_MS;
    const state = { ...info, firstSeq: info.firstIndex, lastSeq: info.lastIndex };
    return gap.seemsWhole(state, next) ? undefined : DOUBT_RETRY_MS;
  }

  /** Requests the stream's current state from the log's leader. */
  async #state(signal?: AbortSignal): Promise<StreamInfo> {
    const info = await this.#requests.persist(async () => {
      const answer = await this.#requests.about(this.identity, signal);
      if (answer === undefined) throw new Error("the log is gone");
      return answer;
    }, signal);
    this.#leader.answered(info);
    if (this.#isOurs(info)) return info;
    this.#replaced.abort();
    throw new SteppeError("no-quorum", "No cluster leader: the region's log was replaced by another");
  }

  #isOurs({ sealed, created }: StreamInfo): boolean {
    return !sealed && created === this.#created;
  }
}

/** One consumer, which delivers records without gaps. Ends when the connection breaks or the stream is replaced. */
class Session {
  readonly #requests: LogRequests;
  readonly #identity: LogIdentity;
  readonly #created: string;
  readonly #restarts: number;
  /**
   * The index and checksum of the last record applied before this session. If the log still has that index, its record
   * must have the same checksum.
   */
  #known: RecordMark | undefined;

  constructor(requests: LogRequests, identity: LogIdentity, created: string, known: RecordMark | undefined) {
    this.#requests = requests;
    this.#identity = identity;
    this.#created = created;
    this.#restarts = requests.store.restarts;
    this.#known = known;
  }

  /**
   * Resolves with the records after `at`, once some exist and the link is open. Resolves with undefined if the session
   * ends or the signal aborts.
   */
  next(at: number, signal: AbortSignal): Promise<readonly LogRecord[] | undefined> {
    const { life, store, network } = this.#requests;
    if (signal.aborted) return Promise.resolve(undefined);
    return new Promise((resolve, reject) => {
      let isOnItsWay = false;
      const finish = (how: () => void) => {
        stopListening();
        signal.removeEventListener("abort", over);
        how();
      };
      const over = () => finish(() => resolve(undefined));
      const arrive = () => {
        this.#requests.noticeBreak();
        if (signal.aborted) return;
        const stream = this.#stream();
        if (stream === undefined) return over();
        const other = this.#compare(stream);
        if (other !== undefined) return finish(() => reject(other));
        const records = stream.read(at, store.recordMs > 0 ? 1 : BATCH_MAX);
        if (records === undefined) return over();
        isOnItsWay = false;
        if (records.length > 0) finish(() => resolve(records));
      };
      const look = () => {
        if (isOnItsWay || !life.isAlive) return;
        const stream = this.#stream();
        const isOver = stream === undefined;
        if (stream?.read(at, 1)?.length === 0 && this.#known === undefined) return;
        isOnItsWay = true;
        // A broken connection is noticed at once, but a sealed or replaced stream only at the next poll.
        const lateMs = isOver && store.restarts === this.#restarts ? life.random.between(0, WATCH_MS) : 0;
        network.send(store.place, life.name, CONNECTION, (atMs) =>
          life.post(atMs + lateMs + store.recordMs + this.#requests.slowMs() / 4, "log records", arrive),
        );
        // A cut link delivers nothing, so the consumer retries until the link is open.
        if (!network.isOpen(store.place, life.name)) {
          life.kernel.after(RETRY_MS, `${life.name} consumer`, () => {
            isOnItsWay = false;
            if (!signal.aborted) look();
          });
        }
      };
      const stopListening = store.onChange(look);
      signal.addEventListener("abort", over, { once: true });
      life.onEnd(() => stopListening());
      look();
    });
  }

  /** The session's stream, or undefined if the session cannot continue. */
  #stream(): LogStream | undefined {
    const { store } = this.#requests;
    const stream = store.restarts === this.#restarts && !store.isDown ? store.find(this.#identity) : undefined;
    return stream !== undefined && !stream.sealed && stream.created === this.#created ? stream : undefined;
  }

  #compare(stream: LogStream): LogGapError | undefined {
    const known = this.#known;
    this.#known = undefined;
    const record = known && stream.at(known.index);
    if (record === undefined || markOf(record).crc === known?.crc) return undefined;
    return new LogGapError(`the log holds another record ${record.index} than the one applied here`);
  }
}
