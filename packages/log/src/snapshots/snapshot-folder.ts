import type { Files, Logger } from "@steppe/model";
import type { LogIdentity } from "../identity.ts";
import {
  encodeSnapshotFile,
  readInChunks,
  readSnapshotFile,
  SnapshotFormatError,
  type SnapshotMeta,
} from "./snapshot-file.ts";

/**
 * Bytes written between two syncs. Syncing one file may flush all dirty data of the file system, so a large unsynced
 * snapshot would delay the journal sync that every write waits for.
 */
const SYNC_BYTES = 1024 * 1024;

/**
 * A server's newest snapshots, in an existing local folder. A snapshot file gets its final name only once it is
 * complete and durable.
 */
export class SnapshotFolder {
  readonly #files: Files;
  readonly #folder: string;
  readonly #logger: Logger;
  readonly #suffix: string;
  /** Matches the files that this instance manages. Any other file in the folder may belong to an operator. */
  readonly #ownName: RegExp;
  /** One symbol for each active reader. The symbol's description is the path of the pinned snapshot. */
  readonly #pins: Set<symbol> = new Set();

  /** Instances with different extensions can share a folder. */
  constructor(files: Files, folder: string, logger: Logger, extension = "snapshot") {
    this.#files = files;
    this.#folder = folder;
    this.#logger = logger;
    this.#suffix = `.${extension}`;
    this.#ownName = new RegExp(`^\\d{16}\\.${extension}(\\.new)?$`);
  }

  pathOf(index: number): string {
    return `${this.#folder}/${String(index).padStart(16, "0")}${this.#suffix}`;
  }

  async save(about: SnapshotMeta, records: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<void> {
    const path = this.pathOf(about.index);
    const file = await this.#files.create(`${path}.new`);
    try {
      let synced = 0;
      for await (const chunk of encodeSnapshotFile(about, records)) {
        await file.append(chunk);
        if (file.size - synced < SYNC_BYTES) continue;
        await file.sync();
        synced = file.size;
      }
      await file.sync();
    } catch (error) {
      // Cleanup errors must not mask the original error. The next attempt overwrites any leftover file.
      await file.close().catch(() => undefined);
      await this.#files.remove(`${path}.new`).catch(() => undefined);
      throw error;
    }
    await file.close();
    await this.#files.rename(`${path}.new`, path);
    await this.#files.syncFolder(this.#folder);
  }

  /** Durably takes over a snapshot from another instance in the same folder. */
  async takeFrom(other: SnapshotFolder, index: number): Promise<void> {
    await this.#files.rename(other.pathOf(index), this.pathOf(index));
    await this.#files.syncFolder(this.#folder);
  }

  /** Protects a snapshot from `keepOnly` while it is being read. Returns a function that unpins the snapshot. */
  pin(index: number): () => void {
    const pin = Symbol(this.pathOf(index));
    this.#pins.add(pin);
    return () => this.#pins.delete(pin);
  }

  /** Indexes of the stored snapshots, ascending. The files are not verified, and may be damaged. */
  async indexes(): Promise<number[]> {
    return (await this.#names()).map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b);
  }

  /** Reads a snapshot's metadata. Rejects if the file is missing or its header is damaged. */
  async about(index: number): Promise<SnapshotMeta> {
    return (await readSnapshotFile(readInChunks(this.#files, this.pathOf(index)))).about;
  }

  /** Removes all snapshots except those with the given indexes and those that are pinned. */
  async keepOnly(...indexes: readonly number[]): Promise<void> {
    const keep = new Set([
      ...indexes.map((index) => this.pathOf(index)),
      ...[...this.#pins].map(({ description }) => description),
    ]);
    for (const name of await this.#files.list(this.#folder)) {
      const path = `${this.#folder}/${name}`;
      if (this.#ownName.test(name) && !keep.has(path)) await this.#files.remove(path);
    }
    await this.#files.syncFolder(this.#folder);
  }

  /** The metadata of the newest intact snapshot. Damaged snapshots are skipped. */
  async newest(): Promise<SnapshotMeta | undefined> {
    for (const name of (await this.#names()).reverse()) {
      const path = `${this.#folder}/${name}`;
      try {
        const { about, records } = await readSnapshotFile(readInChunks(this.#files, path));
        for await (const _ of records);
        return about;
      } catch (err) {
        if (err instanceof SnapshotFormatError) throw new Error(`${path}: ${err.message}. Upgrade this server`);
        this.#logger.error({ err, path }, "cannot read a snapshot on disk; skipping it");
      }
    }
    return undefined;
  }

  /** Streams a snapshot's encoded records. Chunk boundaries need not match record boundaries. */
  async *records(index: number): AsyncGenerator<Uint8Array> {
    const { records } = await readSnapshotFile(readInChunks(this.#files, this.pathOf(index)));
    yield* records;
  }

  async #names(): Promise<string[]> {
    const names = await this.#files.list(this.#folder);
    return names.filter((name) => this.#ownName.test(name) && name.endsWith(this.#suffix));
  }
}

export function isOf(about: SnapshotMeta, { epoch, id }: LogIdentity): boolean {
  return about.log.epoch === epoch && about.log.id === id;
}
