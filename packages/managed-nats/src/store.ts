// The files of a server's NATS node. If the servers keep journals, those hold every acknowledged write too, so these
// files can be discarded.
import { existsSync } from "node:fs";
import { open, readdir, readFile, rename, rm, statfs, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { replaceFile } from "@steppe/log";
import { METADATA_GROUP } from "@steppe/log/nats";
import { accountsOf, BLOCK, findDamage, orIfGone, ReplicaRecord } from "@steppe/log-repair/nats-node";
import { createFiles } from "@steppe/runtime";

const FORMAT = 1;
/** The free disk space that nats-server needs to start and to append. */
const ROOM_BYTES = 1024 * 1024;

/** Determines a node's name and accounts in NATS. */
export interface NodeIdentity {
  /**
   * How often the stores of the whole NATS cluster were emptied, to repair it. Nodes of different generations share no
   * JetStream.
   */
  readonly generation: number;
  /** Appended to the server's name to form the node's name; initially empty. NATS never readmits a removed name. */
  readonly suffix: string;
}

export class NodeStore {
  readonly replica: ReplicaRecord;
  readonly #folder: string;
  readonly #path: string;
  readonly #previous: string;
  #identity: NodeIdentity = { generation: 0, suffix: "" };
  #damage: string | undefined;

  /** `folder`: NATS's `store_dir`. */
  constructor(folder: string, region: string) {
    this.replica = new ReplicaRecord(folder, region);
    this.#folder = folder;
    this.#path = join(folder, "jetstream");
    this.#previous = join(folder, "jetstream.previous");
  }

  get identity(): NodeIdentity {
    return this.#identity;
  }

  /**
   * Damage that a checksum scrub has found. It is remembered until `reset`, because NATS may hide the damage by
   * truncating the block.
   */
  get damage(): string | undefined {
    return this.#damage;
  }

  get path(): string {
    return this.#path;
  }

  async load(): Promise<void> {
    await this.replica.load();
    const path = join(this.#folder, "node.json");
    if (!existsSync(path)) return;
    try {
      const { format, generation, suffix } = JSON.parse(await readFile(path, "utf8")) as Record<string, unknown>;
      if (format !== FORMAT) throw new Error(`it has format ${format}, and this version reads ${FORMAT}`);
      if (typeof generation !== "number" || typeof suffix !== "string") throw new Error("it is damaged");
      this.#identity = { generation, suffix };
    } catch (cause) {
      const remedy = `Delete it and ${this.#path}; this server will then copy the log from the others`;
      throw new Error(`cannot read ${path}: ${(cause as Error).message}. ${remedy}`, { cause });
    }
  }

  async scrub(): Promise<void> {
    const identity = this.#identity;
    const damage = await findDamage(this.#path);
    if (identity === this.#identity) this.#damage ??= damage;
  }

  /** Syncs everything that nats-server has written so far. Safe to call while nats-server runs. */
  async sync(): Promise<void> {
    const names = await readdir(this.#path, { recursive: true }).catch(orIfGone([]));
    for (const name of [...names, "."]) {
      await using file = await open(join(this.#path, name)).catch(orIfGone(undefined));
      await file?.sync();
    }
  }

  /**
   * Writes the newest block of each stream and Raft log again, while nats-server is stopped. If its last sync failed,
   * no later sync writes that data, and a power loss would leave a hole in front of the entries that follow. Rejects
   * only if the disk still fails: an unreadable or unwritable block is left to the scrub and to nats-server.
   */
  async rewriteNewestBlocks(): Promise<void> {
    const names = await readdir(this.#path, { recursive: true }).catch(() => []);
    const blocks = names.filter((it) => BLOCK.test(it)).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
    for (const name of new Map(blocks.map((it) => [dirname(it), it])).values()) {
      const path = join(this.#path, name);
      const bytes = await readFile(path).catch(() => undefined);
      if (bytes === undefined) continue;
      await writeFile(path, bytes, { flag: "r+", flush: true }).catch((cause: NodeJS.ErrnoException) => {
        if (cause.code === "EIO") throw new Error(`cannot write ${path}: ${cause.message}`, { cause });
      });
    }
  }

  /** Empties the store while nats-server is stopped. The old store is kept until `dropPrevious`. */
  async reset(change: Partial<NodeIdentity> = {}): Promise<void> {
    const files = createFiles();
    if (existsSync(this.#path)) {
      await this.dropPrevious();
      await rename(this.#path, this.#previous);
      // Sync the rename before writing the new identity, or after a power loss the old store could start under it.
      await files.syncFolder(this.#folder);
    }
    const identity = { ...this.#identity, ...change };
    const text = `${JSON.stringify({ format: FORMAT, ...identity })}\n`;
    await replaceFile(files, join(this.#folder, "node.json"), Buffer.from(text));
    this.#identity = identity;
    this.#damage = undefined;
  }

  /**
   * Deletes the node's peer list, so that it campaigns like a new node at its next start. Its term and vote are in
   * another file, and are kept. Call this only while nats-server is stopped, and if its cluster has never had a leader.
   */
  async forgetBootstrap(): Promise<void> {
    const [system] = accountsOf(this.#identity.generation);
    await rm(join(this.#path, system, "_js_", METADATA_GROUP, "peers.idx"), { force: true });
  }

  async dropPrevious(): Promise<void> {
    await rm(this.#previous, { recursive: true, force: true });
  }

  async hasRoom(): Promise<boolean> {
    const { bsize, bavail, bfree, files, ffree } = await statfs(this.#folder);
    // Root may use the reserved blocks. Some file systems do not count inodes.
    return bsize * (process.getuid?.() === 0 ? bfree : bavail) >= ROOM_BYTES && (files === 0 || ffree > 0);
  }
}
