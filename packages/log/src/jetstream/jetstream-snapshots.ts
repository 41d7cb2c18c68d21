import { ReadableStream } from "node:stream/web";
import { type JetStreamManager, jetstream, StorageType } from "@nats-io/jetstream";
import { type NatsConnection, nuid } from "@nats-io/nats-core";
import { Objm } from "@nats-io/obj";
import { type Clock, SteppeError, timer } from "@steppe/model";
import type { SnapshotData } from "../log.ts";
import { SnapshotFileError } from "../snapshots/snapshot-file.ts";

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

export interface SnapshotStoreOptions {
  readonly connection: NatsConnection;
  readonly manager: JetStreamManager;
  readonly clock: Clock;
  /** Prefix of the bucket names. */
  readonly prefix: string;
  /** A new bucket gets as many replicas as this stream has, or `replicas` while the stream does not exist. */
  readonly logStream: string;
  readonly replicas: number;
  /** Timeout of one attempt to read a snapshot. */
  readonly loadTimeoutMs: number;
  /** How long to keep retrying while the NATS cluster elects leaders. */
  readonly retryTimeoutMs: number;
}

/** Digits of the largest safe integer, so that names sort as their numbers. */
const INDEX_DIGITS = 16;
/** The object store names a bucket's stream with this prefix followed by the bucket's name. */
export const SNAPSHOT_STREAM_PREFIX = "OBJ_";
const RETRY_MS = 250;

export function createSnapshotStore(options: SnapshotStoreOptions): SnapshotStore {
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

  const read = async (index: number) => {
    const bucket = bucketOf(index);
    const name = (await objectIn(bucket)) ?? (await caughtUp(bucket));
    if (name === undefined) return undefined;
    const store = await new Objm(client).open(bucket);
    const data = await withTimeout(store.getBlob(name), options);
    if (data === null) throw new Error(`the snapshot in bucket ${bucket} cannot be read`);
    return { index, data: new Uint8Array(data.buffer, data.byteOffset, data.length) };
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
      const meta = { name: nuid.next() };
      if (typeof data === "function") await store.put(meta, ReadableStream.from(data()) as globalThis.ReadableStream);
      else await store.putBlob(meta, data);
    }
    // Delete only older buckets. A newer snapshot may be incomplete, so it does not make this snapshot obsolete.
    for (const older of (await indexes()).filter((other) => other < index)) {
      await manager.streams.delete(SNAPSHOT_STREAM_PREFIX + bucketOf(older));
    }
  };

  const load = async () => {
    for (const index of (await indexes()).reverse()) {
      const snapshot = await read(index);
      if (snapshot !== undefined) return snapshot;
    }
    return undefined;
  };

  return {
    save: (index, data) => persistently(options, () => save(index, data)),
    load: () =>
      persistently(options, load).catch((cause: Error) => {
        throw new SteppeError("no-quorum", `cannot load the region's snapshot: ${cause.message}`, { cause });
      }),
    newest: () => persistently(options, async () => (await indexes()).at(-1) ?? 0),
  };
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
      // Retrying cannot fix a damaged file.
      if (error instanceof SnapshotFileError || clock.monotonicMs() >= deadline) throw error;
      await clock.after(RETRY_MS);
    }
  }
}

function withTimeout<T>(value: Promise<T>, { clock, loadTimeoutMs }: SnapshotStoreOptions): Promise<T> {
  const late = () => new Error(`reading a snapshot took longer than ${loadTimeoutMs} ms`);
  // The object store's read accepts no abort signal, so it is raced against a timer.
  return new Promise((resolve, reject) => {
    const stop = timer(clock, loadTimeoutMs, () => reject(late()));
    value.then(resolve, reject).finally(stop);
  });
}
