// What read replicas in other regions are built from: the newest snapshot, and the log entries after it.
//
// 1. Only entries that this server would serve itself are sent: they are in the region's log and on this server's disk.
// 2. The feed keeps no state for its callers. A replica resumes from its own index, at any server.
// 3. Once the log version allows it, secrets are masked. The masked log counts as another log, so that each replica is
//    rebuilt and forgets the secrets that it has.
// 4. A renewal of the leader's lease does not end a long poll, or an idle region would answer many others every second.

import { within } from "@steppe/concurrency";
import {
  encodeRecord,
  encodeSnapshotFile,
  type LogRecord,
  readInChunks,
  readSnapshotFile,
  recordsIn,
} from "@steppe/log";
import { type Clock, type Service, SteppeError } from "@steppe/model";
import type { CopyEntries, CopyPiece, FederationDefinition } from "@steppe/proto";
import { type LocalDisk, type Replica, refuseIfCutOff } from "@steppe/server";
import { logSupports, SnapshotRecords } from "@steppe/state";
import { type Compression, DEFLATE } from "./compression.ts";
import { maskEntry, maskSnapshot } from "./mask-secrets.ts";

/** The size limit of the entries in one response, before compression. The last entry may exceed the limit. */
const RESPONSE_BYTES = 2 * 1024 * 1024;
const WAIT_MAX_MS = 10_000;
/** The period of the lease's renewals. A shorter poll would save no answer by waiting through one. */
const LONG_POLL_MS = 1000;

export type Feed = Pick<Service<FederationDefinition>, "snapshot" | "entries">;

export interface FeedDeps {
  readonly replica: Pick<Replica, "applier" | "log" | "state">;
  readonly local: LocalDisk | undefined;
  readonly clock: Clock;
  readonly compression?: Compression;
  /** When the region's log was created, in Unix milliseconds. All its servers agree on it. */
  createdMs(): number;
  /** Takes a snapshot of the current state, and resolves with its index. */
  takeSnapshot(): Promise<number>;
}

export function createFeed({ replica, local, clock, createdMs, takeSnapshot, compression = DEFLATE }: FeedDeps): Feed {
  const { applier, log } = replica;
  /** The last entry that did more than renew the lease. */
  let newsIndex = applier.durableIndex;
  applier.onDurable(({ changes }) => {
    if (!changes.lease || changes.tables.size > 0) newsIndex = changes.index;
  });
  const disk = (): LocalDisk => {
    if (local === undefined)
      throw new SteppeError("refused", "this server has no snapshots or journal to feed a read replica from");
    return local;
  };
  const firstKept = async ({ store }: LocalDisk) => store?.journal.first ?? (await log.firstIndex());
  const isMasking = () => logSupports(replica.state.logVersion, "maskedSecrets");
  const logId = () => (isMasking() ? `${disk().identity.id}/masked` : disk().identity.id);
  /** Whether a replica that starts at this snapshot could meet digests of secrets that it does not get. */
  const digestsSecrets = async (index: number) =>
    !logSupports(await logVersionOf(disk(), index), "maskedSecrets") &&
    isMasking() &&
    replica.state.indexes.changedAt("acl") > 0;

  return {
    async *snapshot() {
      const { snapshots, files, identity } = disk();
      const newest = (await snapshots.indexes()).at(-1) ?? 0;
      // A server without a journal saves snapshots only while it leads, so its newest snapshot may be older than the
      // log's first entry.
      const isTooOld = newest + 1 < (await firstKept(disk())) || (await digestsSecrets(newest));
      const index = isTooOld ? await takeSnapshot() : newest;
      const [LogID, isMasked] = [logId(), isMasking()];
      const release = snapshots.pin(index);
      try {
        const path = snapshots.pathOf(index);
        const Size = index === 0 ? 0 : ((await files.size(path)) ?? 0);
        yield {
          Epoch: identity.epoch,
          LogID,
          CreatedMs: createdMs(),
          Index: index,
          Size,
          Packed: NOTHING,
        };
        if (index === 0) return;
        const file = readInChunks(files, path);
        for await (const chunk of isMasked ? masked(file) : file)
          yield { ...CHUNK, Packed: await compression.compress(chunk) };
      } finally {
        release();
      }
    },

    async entries({ Epoch, LogID, CreatedMs, After, WaitMs }, { signal }) {
      const beganMs = clock.monotonicMs();
      const { identity, ...rest } = disk();
      if (identity.epoch !== Epoch || logId() !== LogID) return GONE;
      if (CreatedMs !== 0 && CreatedMs !== createdMs()) return GONE;
      await waitForNews(After, Math.min(WaitMs, WAIT_MAX_MS), signal);
      const [HeldMs, Last] = [clock.monotonicMs() - beganMs, applier.durableIndex];
      // The log version may have been raised meanwhile.
      if (logId() !== LogID) return GONE;
      const isMasked = isMasking();
      const SilentMs = log.silenceMs();
      if (After >= Last) return { Gone: false, Packed: NOTHING, Last, HeldMs, SilentMs };
      if (After + 1 < (await firstKept({ identity, ...rest }))) return GONE;
      const records = await entriesOf({ identity, ...rest }, After + 1, Last);
      const sent = isMasked ? records.map(({ index, payload }) => ({ index, payload: maskEntry(payload) })) : records;
      return {
        Gone: false,
        Packed: await compression.compress(Buffer.concat(sent.map(encodeRecord))),
        Last,
        HeldMs,
        SilentMs,
      };
    },
  };

  /** Resolves when there is news after `index`, or after `ms`. Rejects if this server is cut off from the log. */
  async function waitForNews(index: number, ms: number, signal: AbortSignal): Promise<void> {
    const hasNews = () => index < (ms > LONG_POLL_MS ? newsIndex : applier.durableIndex);
    if (hasNews()) return;
    refuseIfCutOff(log);
    await within(
      clock,
      ms,
      () => NOTHING_NEW,
      async (late) => {
        const either = AbortSignal.any([signal, late]);
        while (!hasNews()) await applier.waitFor(applier.durableIndex + 1, either);
      },
    ).catch((error: unknown) => {
      if (error !== NOTHING_NEW) throw error;
    });
  }
}

const NOTHING_NEW = new Error("no entry came");
const NOTHING = new Uint8Array(0);
const CHUNK: CopyPiece = { Epoch: 0, LogID: "", CreatedMs: 0, Index: 0, Size: 0, Packed: NOTHING };
const GONE: CopyEntries = { Gone: true, Packed: NOTHING, Last: 0, HeldMs: 0, SilentMs: 0 };

async function* masked(file: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { about, records } = await readSnapshotFile(file);
  yield* encodeSnapshotFile(about, maskSnapshot(records));
}

/** The log version of the snapshot at `index`. The empty state, at index 0, has version 0. */
async function logVersionOf({ files, snapshots }: LocalDisk, index: number): Promise<number> {
  if (index === 0) return 0;
  const { records } = await readSnapshotFile(readInChunks(files, snapshots.pathOf(index)));
  const reader = new SnapshotRecords();
  for await (const chunk of records) {
    for (const { Kind } of reader.read(chunk)) if (Kind?.$case === "Header") return Kind.value.LogVersion;
  }
  return 0;
}

/** The first entries of the range, up to `RESPONSE_BYTES`. */
async function entriesOf({ store, source }: LocalDisk, from: number, to: number): Promise<LogRecord[]> {
  const found: LogRecord[] = [];
  let bytes = 0;
  const take = (records: readonly LogRecord[]) => {
    for (const record of records) {
      if (bytes >= RESPONSE_BYTES || record.index > to) return;
      found.push(record);
      bytes += record.payload.length;
    }
  };
  if (store !== undefined) {
    while (bytes < RESPONSE_BYTES && from + found.length <= to) {
      const records = await store.journal.read(from + found.length);
      if (records.length === 0) break;
      take(records);
    }
    return found;
  }
  if (source.kind !== "chunks") throw new Error("a journal without its store");
  for await (const records of recordsIn(source.chunks(from, to), from)) {
    // Copy the payload, since the next chunk reuses its memory. `Buffer.slice` would not copy.
    take(records.map(({ index, payload }) => ({ index, payload: new Uint8Array(payload) })));
    if (bytes >= RESPONSE_BYTES) break;
  }
  return found;
}
