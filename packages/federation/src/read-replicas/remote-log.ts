// A read-only view of another region's log, fetched from its servers: a snapshot, then polls for later entries.

import { pause, within } from "@steppe/concurrency";
import { AppendError, LogGapError, type LogRecord, type ReplicatedLog, readSnapshotFile, recordsIn } from "@steppe/log";
import { type Clock, type Logger, roundsPerTurn, SteppeError } from "@steppe/model";
import { type CopyRequest, QueryOptions } from "@steppe/proto";
import type { Compression } from "./compression.ts";
import type { Feed } from "./feed.ts";

/**
 * How long a poll for new entries blocks; longer if many regions are followed. On average, the replica of an idle region
 * is half this old.
 */
const WAIT_MS = 500;
/** A replica that has caught up polls at most this often: a poll costs both regions more than a few entries do. */
const POLL_EVERY_MS = 100;
/** A poll that takes this much longer than its wait times out, and is retried at another server. */
const RESPONSE_MS = 3_000;
/** The retry delay after a transient error. Short, so that a restored link is noticed quickly. */
const RETRY_MS = 100;
/** The retry delay after an error that is not transient. */
const RETRY_LATE_MS = 5_000;
const TRANSIENT: ReadonlySet<string> = new Set([
  "no-leader",
  "no-quorum",
  "no-path-to-region",
  "timeout",
  "overloaded",
]);

export function isTransient(error: unknown): boolean {
  return error instanceof SteppeError && TRANSIENT.has(error.code);
}

type RemoteLogIdentity = Pick<CopyRequest, "Epoch" | "LogID" | "CreatedMs">;

/**
 * A region's snapshot and the log records after it, which a server buffers until it starts its read-replica process.
 */
export interface Recording extends RemoteLogIdentity {
  readonly snapshot: Awaited<ReturnType<ReplicatedLog["loadSnapshot"]>>;
  /** The log records after the snapshot, in the encoding of a server's on-disk journal (`encodeRecord`). */
  readonly records: Uint8Array;
  /** An upper bound on the time since the recording was last up to date with the region's log. */
  readonly ageMs: number;
}

/** A recording as received by the read-replica process, whose monotonic clock differs from the recorder's. */
export interface ReceivedRecording extends Recording {
  /** When the receiver requested the recording, on its own clock. This is always before `ageMs` was measured. */
  readonly askedMs: number;
}

export interface RemoteLogDeps {
  readonly region: string;
  /** Calls whichever server of the region responds. */
  readonly federation: Feed;
  /** How many regions this server follows. Default: one. */
  readonly followed?: (() => number) | undefined;
  /** The replication token; empty without access control. */
  readonly token: string;
  readonly compression: Compression;
  readonly clock: Clock;
  readonly logger: Logger;
  /** When a read replica is rebuilt: the old replica's index, and when the log that it followed was created. */
  readonly replaces?: { readonly index: number; readonly createdMs: number } | undefined;
  /** Throws for a snapshot that is too large to replicate. */
  admit(bytes: number): void;
  /** A snapshot and entries that were fetched earlier. If set, only later entries are fetched from the region. */
  readonly recording?: ReceivedRecording | undefined;
}

export class RemoteLog implements ReplicatedLog {
  readonly payloadMax = 0;
  readonly #deps: RemoteLogDeps;
  readonly #query: QueryOptions;
  #log: RemoteLogIdentity = { Epoch: 0, LogID: "", CreatedMs: 0 };
  #last = 0;
  readonly #completed = Promise.withResolvers<void>();
  /** The latest monotonic time at which the replica is known to have been up to date with the region. */
  #completeMs = Number.NEGATIVE_INFINITY;

  constructor(deps: RemoteLogDeps) {
    this.#deps = deps;
    this.#query = QueryOptions.create({ Region: deps.region, Forwarded: true, AuthToken: deps.token });
  }

  /** Resolves when the replica has caught up with the region for the first time. */
  get complete(): Promise<void> {
    return this.#completed.promise;
  }

  /**
   * Which of the region's logs is followed, as a rebuild or wipe starts a new log. Known once the snapshot is loaded.
   */
  get identity(): RemoteLogIdentity {
    return this.#log;
  }

  loadSnapshot(): ReturnType<ReplicatedLog["loadSnapshot"]> {
    const { recording } = this.#deps;
    if (recording !== undefined) {
      this.#log = { Epoch: recording.Epoch, LogID: recording.LogID, CreatedMs: recording.CreatedMs };
      return Promise.resolve(recording.snapshot);
    }
    const late = () => new SteppeError("timeout", "timed out waiting for the region's snapshot");
    return within(this.#deps.clock, SNAPSHOT_MAX_MS, late, (signal) => this.#fetchSnapshot(signal));
  }

  async #fetchSnapshot(signal: AbortSignal): ReturnType<ReplicatedLog["loadSnapshot"]> {
    const { federation, compression, admit } = this.#deps;
    const chunks = federation
      .snapshot(this.#request(0), { signal, timeoutMs: SNAPSHOT_MAX_MS })
      [Symbol.asyncIterator]();
    try {
      const { value: head } = await chunks.next();
      if (head === undefined) throw new SteppeError("no-leader", "the region did not send a snapshot");
      admit(head.Size);
      this.#log = { Epoch: head.Epoch, LogID: head.LogID, CreatedMs: head.CreatedMs };
      if (head.Index === 0) return undefined;
      const { about, records } = await readSnapshotFile(decompressed(chunks, compression));
      const data: Uint8Array[] = [];
      for await (const chunk of records) data.push(chunk);
      return { index: about.index, data: Buffer.concat(data) };
    } finally {
      await chunks.return?.();
    }
  }

  async tail(
    after: number,
    deliver: (records: readonly LogRecord[]) => void | Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { federation, compression, clock, logger, region, recording } = this.#deps;
    const atLeast = this.#minimumIndex();
    let index = after;
    const deliverAll = async (bytes: Uint8Array) => {
      for await (const records of recordsIn(once(bytes), index + 1)) {
        await deliver(records);
        index += records.length;
      }
    };
    if (recording !== undefined) {
      await deliverAll(recording.records);
      this.#last = index;
      this.#complete(recording.askedMs - recording.ageMs);
    }
    for (let isLogged = false; !signal.aborted; ) {
      const sentMs = clock.monotonicMs();
      try {
        const request = this.#request(index);
        const response = await federation.entries(request, { signal, timeoutMs: request.WaitMs + RESPONSE_MS });
        if (response.Gone) throw new LogGapError(`region ${region} no longer has the log entries after index ${index}`);
        if (response.Packed.length > 0) await deliverAll(await compression.decompress(response.Packed));
        this.#last = Math.max(this.#last, response.Last);
        // Record when the replica was up to date. The remote server read its last index, `Last`, at least `HeldMs`
        // after the poll was sent, and its last contact with its log was `SilentMs` before that.
        if (index >= Math.max(response.Last, atLeast)) this.#complete(sentMs + response.HeldMs - response.SilentMs);
        isLogged = false;
        const restMs = sentMs + POLL_EVERY_MS - clock.monotonicMs();
        if (index >= response.Last && restMs > 0) await pause(clock, restMs, signal);
      } catch (err) {
        if (signal.aborted) return;
        if (!(err instanceof SteppeError)) throw err;
        if (!isLogged) logger.info({ err, region, index }, "read replica paused until its region responds");
        isLogged = true;
        await pause(clock, isTransient(err) ? RETRY_MS * this.#rounds : RETRY_LATE_MS, signal);
      }
    }
  }

  /**
   * The index that a rebuilt replica must reach before serving, so that reads never go back in time: that of the old
   * replica. 0 if the region's log was created after the log that the old replica followed, since a wiped region's
   * indexes start again at 1.
   */
  #minimumIndex(): number {
    const { index = 0, createdMs = 0 } = this.#deps.replaces ?? {};
    return createdMs > 0 && this.#log.CreatedMs > createdMs ? 0 : index;
  }

  #complete(ms: number): void {
    this.#completeMs = Math.max(this.#completeMs, ms);
    this.#completed.resolve();
  }

  #request(After: number): CopyRequest {
    return { Query: this.#query, ...this.#log, After, WaitMs: Math.round(WAIT_MS * this.#rounds) };
  }

  get #rounds(): number {
    return roundsPerTurn(this.#deps.followed?.() ?? 1);
  }

  /** An upper bound on the replica's age; infinite until it has caught up once. */
  silenceMs(): number {
    return this.#deps.clock.monotonicMs() - this.#completeMs;
  }

  async lastIndex(): Promise<number> {
    return this.#last;
  }

  async firstIndex(): Promise<number> {
    return 1;
  }

  append(): Promise<number> {
    return Promise.reject(new AppendError("refused", "a read replica does not accept writes"));
  }

  async truncate(): Promise<void> {}

  async saveSnapshot(): Promise<void> {}

  async close(): Promise<void> {}
}

/** The timeout for downloading a snapshot. At 1 Mbit/s, enough for 75 MB of compressed snapshot. */
const SNAPSHOT_MAX_MS = 600_000;

async function* once<T>(value: T): AsyncGenerator<T> {
  yield value;
}

async function* decompressed(
  chunks: AsyncIterator<{ readonly Packed: Uint8Array }>,
  compression: Compression,
): AsyncGenerator<Uint8Array> {
  for (let next = await chunks.next(); next.done !== true; next = await chunks.next())
    yield await compression.decompress(next.value.Packed);
}
