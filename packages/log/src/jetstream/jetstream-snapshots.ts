import { createHash } from "node:crypto";
import { ReadableStream } from "node:stream/web";
import { type JetStreamManager, jetstream, StorageType } from "@nats-io/jetstream";
import { type NatsConnection, nuid } from "@nats-io/nats-core";
import { type ObjectInfo, Objm, setSha256Backend } from "@nats-io/obj";
import { type Clock, messageOf, SteppeError } from "@steppe/model";
import type { ReplicatedLog, SnapshotData, SnapshotStream } from "../log.ts";
import { SnapshotFileError } from "../snapshots/snapshot-file.ts";
import { ERR, JetStreamRefusal, parse } from "./jetstream-api.ts";

// The default hashes in JavaScript, several times as slowly.
setSha256Backend("native");

/**
 * Stores a region's snapshots in the NATS object store. Each snapshot is the only object in a bucket named after its
 * index, and an object is listed only once it is complete. The highest bucket with an object holds the current
 * snapshot. A save deletes only lower buckets, so concurrent saves cannot replace a newer snapshot with an older one.
 *
 * A single bucket would be simpler. But deleting an object purges part of the bucket's stream, and nats-server before
 * 2.10 may purge the whole stream when it replays the purge after a restart (nats-server issue 4196). Deleting a bucket
 * is safe.
 */
export interface SnapshotStore {
  save(index: number, data: SnapshotData): Promise<void>;
  /** The highest index of any snapshot, complete or not; 0 if there is no snapshot. */
  newest(): Promise<number>;
  load(): Promise<{ readonly index: number; readonly data: Uint8Array } | undefined>;
}

export interface StreamingSnapshotStore extends SnapshotStore {
  readonly read: NonNullable<ReplicatedLog["readSnapshot"]>;
}

export interface SnapshotStoreOptions {
  readonly connection: NatsConnection;
  readonly manager: JetStreamManager;
  readonly clock: Clock;
  /** Prefix of the bucket names. */
  readonly prefix: string;
  /** A new bucket gets as many replicas as this stream has, or `replicas` while the stream does not exist. */
  readonly logStream: string;
  readonly replicas: number;
  /** How long to keep retrying while the NATS cluster elects leaders. */
  readonly retryTimeoutMs: number;
}

/** Digits of the largest safe integer, so that names sort as their numbers. */
const INDEX_DIGITS = 16;
/** The object store names a bucket's stream with this prefix followed by the bucket's name. */
export const SNAPSHOT_STREAM_PREFIX = "OBJ_";
const RETRY_MS = 250;
/** Each chunk of an upload waits for a sync on a majority of nodes. The client lowers this to NATS's `max_payload`. */
const CHUNK_BYTES = 512 * 1024;
/** What a lost request or response costs a download. */
const CHUNK_TIMEOUT_MS = 4000;

/** A newer snapshot has replaced the one that was being read. */
class ReplacedError extends Error {}

export function createSnapshotStore(options: SnapshotStoreOptions): StreamingSnapshotStore {
  const { connection, manager, prefix } = options;
  const client = jetstream(connection);
  const bucketOf = (index: number) => prefix + String(index).padStart(INDEX_DIGITS, "0");

  /** The snapshot indexes that have a bucket, ascending. A bucket may still be empty. */
  const indexes = async () => {
    const found: number[] = [];
    for await (const name of manager.streams.names()) {
      const digits = name.startsWith(SNAPSHOT_STREAM_PREFIX + prefix)
        ? name.slice((SNAPSHOT_STREAM_PREFIX + prefix).length)
        : "";
      if (/^\d{16}$/.test(digits)) found.push(Number(digits));
    }
    return found.sort((a, b) => a - b);
  };

  /** Name of the bucket's object; undefined if no upload has completed. */
  const objectIn = async (bucket: string) => {
    const filter = `$O.${bucket}.M.>`;
    const info = await manager.streams.info(SNAPSHOT_STREAM_PREFIX + bucket, { subjects_filter: filter });
    const subject = Object.keys(info.state.subjects ?? {})[0];
    return subject === undefined ? undefined : Buffer.from(subject.slice(filter.length - 1), "base64url").toString();
  };

  // A newly elected leader may report a stale view of the bucket. An empty write acts as a barrier: the leader
  // acknowledges it only after applying all earlier writes.
  const caughtUp = async (bucket: string) => {
    await client.publish(`$O.${bucket}.C.catch-up`, new Uint8Array(0));
    return await objectIn(bucket);
  };

  const save = async (index: number, data: SnapshotData) => {
    const bucket = bucketOf(index);
    const replicas = await manager.streams.info(options.logStream).then(
      ({ config }) => config.num_replicas,
      () => options.replicas,
    );
    const store = await new Objm(client).create(bucket, { replicas, storage: StorageType.File });
    // Each attempt uses a new object name, because reusing a name would trigger a purge.
    if ((await caughtUp(bucket)) === undefined) {
      const meta = { name: nuid.next(), options: { max_chunk_size: CHUNK_BYTES } };
      if (typeof data === "function") await store.put(meta, ReadableStream.from(data()) as globalThis.ReadableStream);
      else await store.putBlob(meta, data);
    }
    // Delete only older buckets. A newer snapshot may be incomplete, so it does not make this snapshot obsolete.
    for (const older of (await indexes()).filter((other) => other < index)) {
      await manager.streams.delete(SNAPSHOT_STREAM_PREFIX + bucketOf(older));
    }
  };

  const findNewest = async () => {
    for (const index of (await indexes()).reverse()) {
      const bucket = bucketOf(index);
      const name = (await objectIn(bucket)) ?? (await caughtUp(bucket));
      if (name === undefined) continue;
      const object = await (await new Objm(client).open(bucket)).info(name);
      if (object === null) throw new Error(`the snapshot in bucket ${bucket} cannot be read`);
      return { index, object };
    }
    return undefined;
  };

  const read = async <T>(take: (snapshot: SnapshotStream & { readonly bytes: number }) => Promise<T>) => {
    for (;;) {
      const found = await persistently(options, findNewest).catch(cannotLoad);
      if (found === undefined) return undefined;
      try {
        return await take({ index: found.index, bytes: found.object.size, chunks: download(found.object, options) });
      } catch (error) {
        if (!(error instanceof ReplacedError)) throw error;
      }
    }
  };

  return {
    save: (index, data) => persistently(options, () => save(index, data)),
    read,
    load: () =>
      read(async ({ index, bytes, chunks }) => {
        const data = new Uint8Array(bytes);
        let filled = 0;
        for await (const chunk of chunks) {
          data.set(chunk, filled);
          filled += chunk.length;
        }
        return { index, data };
      }),
    newest: () => persistently(options, async () => (await indexes()).at(-1) ?? 0),
  };
}

/**
 * Requests one chunk at a time, so a download continues where it was after a reconnection or an election. The object
 * store's own `get` stalls then, and buffers the whole object if its reader is slow.
 */
async function* download(object: ObjectInfo, options: SnapshotStoreOptions): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  for (let n = 0, after = 0; n < object.chunks; n++) {
    const { seq, data } = await persistently(options, () => chunkAfter(after, object, options)).catch(cannotLoad);
    after = seq;
    hash.update(data);
    yield data;
  }
  if (!hash.digest().equals(Buffer.from(object.digest.slice("SHA-256=".length), "base64url"))) {
    cannotLoad(new Error(`the snapshot in bucket ${object.bucket} fails its checksum`));
  }
}

async function chunkAfter(seq: number, { bucket, nuid: id }: ObjectInfo, { connection }: SnapshotStoreOptions) {
  const subject = `$JS.API.STREAM.MSG.GET.${SNAPSHOT_STREAM_PREFIX}${bucket}`;
  const request = JSON.stringify({ seq: seq + 1, next_by_subj: `$O.${bucket}.C.${id}` });
  const message = await connection.request(subject, request, { timeout: CHUNK_TIMEOUT_MS });
  try {
    const found = parse<{ message: { seq: number; data: string } }>({ message, repeated: false }).message;
    const data = Buffer.from(found.data, "base64");
    return { seq: found.seq, data: new Uint8Array(data.buffer, data.byteOffset, data.length) };
  } catch (error) {
    throw error instanceof JetStreamRefusal && error.code === ERR.streamNotFound ? new ReplacedError() : error;
  }
}

function cannotLoad(cause: unknown): never {
  if (cause instanceof ReplacedError) throw cause;
  throw new SteppeError("no-quorum", `cannot load the region's snapshot: ${messageOf(cause)}`, { cause });
}

/**
 * Retries an idempotent operation until `retryTimeoutMs` has passed. Nearly any error may be transient: a cluster
 * returns many kinds during an election, and another server may delete a bucket that is being read.
 */
async function persistently<T>(options: SnapshotStoreOptions, attempt: () => Promise<T>): Promise<T> {
  const { clock, retryTimeoutMs } = options;
  const deadline = clock.monotonicMs() + retryTimeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      // Retrying cannot fix a damaged file, or bring back a deleted bucket.
      const isFinal = error instanceof SnapshotFileError || error instanceof ReplacedError;
      if (isFinal || clock.monotonicMs() >= deadline) throw error;
      await clock.after(RETRY_MS);
    }
  }
}
