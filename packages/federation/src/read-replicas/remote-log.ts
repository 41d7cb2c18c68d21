// The log of another region, as its servers give it to those who keep a copy. Read only.
import { AppendError, LogGapError, type LogRecord, type ReplicatedLog, readSnapshotFile, recordsIn } from "@steppe/log";
import { type Clock, type Logger, pause, SteppeError, within } from "@steppe/model";
import { type CopyRequest, QueryOptions } from "@steppe/proto";
import type { Compression } from "./compression.ts";
import type { Feed } from "./feed.ts";

/** How long a server holds a question for new entries. Half of it is how old an idle region's copy is on average. */
const WAIT_MS = 500;
/** Without an answer for so long, beside what it is held, the question is asked elsewhere. */
const ANSWER_MS = 3_000;
/** Between two attempts, so that the return of a link is noticed at once. */
const RETRY_MS = 100;
/** The same after an answer that the next moment will not change. */
const RETRY_LATE_MS = 5_000;
const PASSING: ReadonlySet<string> = new Set(["no-leader", "no-quorum", "no-path-to-region", "timeout"]);

/** Whether it may be over in a moment. */
export function isTransient(error: unknown): boolean {
  return error instanceof SteppeError && PASSING.has(error.code);
}

export interface RemoteLogDeps {
  readonly region: string;
  /** Of whichever server of the region answers. */
  readonly federation: Feed;
  /** Of the servers' own; empty without access control. */
  readonly token: string;
  readonly compression: Compression;
  readonly clock: Clock;
  readonly logger: Logger;
  /** What was read of an older copy: this one is complete no earlier. */
  readonly atLeast: number;
  /** Throws for a snapshot that is too large to be copied. */
  admit(bytes: number): void;
}

export class RemoteLog implements ReplicatedLog {
  readonly payloadMax = 0;
  readonly #parts: RemoteLogDeps;
  readonly #query: QueryOptions;
  #log: Pick<CopyRequest, "Epoch" | "LogID"> = { Epoch: 0, LogID: "" };
  #last = 0;
  readonly #completed = Promise.withResolvers<void>();
  /** The copy has all that the region showed then; monotonic. */
  #completeMs = Number.NEGATIVE_INFINITY;

  constructor(parts: RemoteLogDeps) {
    this.#parts = parts;
    this.#query = QueryOptions.create({ Region: parts.region, Forwarded: true, AuthToken: parts.token });
  }

  /** Resolves once the copy has had all that the region showed at some moment. */
  get complete(): Promise<void> {
    return this.#completed.promise;
  }

  loadSnapshot(): ReturnType<ReplicatedLog["loadSnapshot"]> {
    const late = () => new SteppeError("timeout", "timed out waiting for the region's snapshot");
    return within(this.#parts.clock, SNAPSHOT_MAX_MS, late, (signal) => this.#fetchSnapshot(signal));
  }

  async #fetchSnapshot(signal: AbortSignal): ReturnType<ReplicatedLog["loadSnapshot"]> {
    const { federation, compression, admit } = this.#parts;
    const pieces = federation
      .snapshot(this.#request(0), { signal, timeoutMs: SNAPSHOT_MAX_MS })
      [Symbol.asyncIterator]();
    try {
      const { value: head } = await pieces.next();
      if (head === undefined) throw new SteppeError("no-leader", "the region did not send a snapshot");
      admit(head.Size);
      this.#log = { Epoch: head.Epoch, LogID: head.LogID };
      if (head.Index === 0) return undefined;
      const { about, records } = await readSnapshotFile(unpacked(pieces, compression));
      const data: Uint8Array[] = [];
      for await (const piece of records) data.push(piece);
      return { index: about.index, data: Buffer.concat(data) };
    } finally {
      await pieces.return?.();
    }
  }

  async tail(
    after: number,
    deliver: (records: readonly LogRecord[]) => void | Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { federation, compression, clock, logger, region, atLeast } = this.#parts;
    let isTold = false;
    for (let index = after; !signal.aborted; ) {
      const askedMs = clock.monotonicMs();
      try {
        const answer = await federation.entries(this.#request(index), { signal, timeoutMs: WAIT_MS + ANSWER_MS });
        if (answer.Gone) throw new LogGapError(`region ${region} no longer has the log entries after index ${index}`);
        if (answer.Packed.length > 0) {
          for await (const records of recordsIn(once(await compression.decompress(answer.Packed)), index + 1)) {
            await deliver(records);
            index += records.length;
          }
        }
        this.#last = Math.max(this.#last, answer.Last);
        // What it had when it answered it had no earlier than the question came and was held.
        if (index >= Math.max(answer.Last, atLeast)) this.#complete(askedMs + answer.HeldMs - answer.SilentMs);
        isTold = false;
      } catch (err) {
        if (signal.aborted) return;
        if (!(err instanceof SteppeError)) throw err;
        if (!isTold) logger.info({ err, region, index }, "read replica paused until its region responds");
        isTold = true;
        await pause(clock, isTransient(err) ? RETRY_MS : RETRY_LATE_MS, signal);
      }
    }
  }

  #complete(ms: number): void {
    this.#completeMs = Math.max(this.#completeMs, ms);
    this.#completed.resolve();
  }

  #request(After: number): CopyRequest {
    return { Query: this.#query, ...this.#log, After, WaitMs: WAIT_MS };
  }

  /** How old the copy is at most; infinite until it was complete once. */
  silenceMs(): number {
    return this.#parts.clock.monotonicMs() - this.#completeMs;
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

/** Ten minutes for what a slow line carries in that time. */
const SNAPSHOT_MAX_MS = 600_000;

async function* once<T>(value: T): AsyncGenerator<T> {
  yield value;
}

async function* unpacked(
  pieces: AsyncIterator<{ readonly Packed: Uint8Array }>,
  compression: Compression,
): AsyncGenerator<Uint8Array> {
  for (let next = await pieces.next(); next.done !== true; next = await pieces.next())
    yield await compression.decompress(next.value.Packed);
}
