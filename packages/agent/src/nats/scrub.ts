/**
 * Verifies the checksums in a nats-server's store, which may be running. NATS does so only for a record that it reads, and
 * then skips it; after a crash it cuts a block at the first bad record. It reports neither to anyone.
 *
 * A stream's or Raft log's records are in `<name>/msgs/<n>.blk`. Each has, in little-endian order: its length (32 bits; the
 * highest says that it has headers), sequence and time (64 each), subject length (16), the subject, if it has headers their
 * length (32), the content, and a HighwayHash-64 of all but the lengths. The key is the SHA-256 of `<name>-<n>`.
 */
import { hash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { WasmHighwayHash } from "highwayhasher";

type Hasher = Awaited<ReturnType<typeof WasmHighwayHash.loadModule>>;

const BLOCK = /([^/]+)\/msgs\/(\d+)\.blk$/;
const HEAD_BYTES = 22;
const HASH_BYTES = 8;
const HAS_HEADERS = 0x8000_0000;

/** Resolves with where the first damage is, or with undefined. */
export async function findDamage(folder: string): Promise<string | undefined> {
  const hasher = await WasmHighwayHash.loadModule();
  let damage: string | undefined;
  let isKnownFormat = false;
  for (const file of await readdir(folder, { recursive: true }).catch(orIfGone([]))) {
    const [, name, index] = BLOCK.exec(file) ?? [];
    if (name === undefined) continue;
    const path = join(folder, file);
    const verify = async () => {
      const block = await readFile(path).catch(orIfGone(Buffer.alloc(0)));
      const end = verifiedBytes(block, hash("sha256", `${name}-${index}`, "buffer"), hasher);
      isKnownFormat ||= end > 0;
      return isTornWrite(block.subarray(end)) ? undefined : `${path} is damaged at byte ${end}`;
    };
    const unreadable = (error: Error) => `${path} cannot be read: ${error.message}`;
    const found = await verify().catch(unreadable);
    // NATS also rewrites blocks in place, so damage counts only if a second read finds it too.
    if (found !== undefined && found === (await verify().catch(unreadable))) damage ??= found;
  }
  // A later nats-server may store records in another format, and must not be reset for that.
  return isKnownFormat ? damage : undefined;
}

function verifiedBytes(block: Buffer, key: Uint8Array, hasher: Hasher): number {
  let at = 0;
  while (at + HEAD_BYTES <= block.length) {
    const end = at + lengthAt(block, at);
    const subjectEnd = at + HEAD_BYTES + block.readUInt16LE(at + 20);
    const content = subjectEnd + (block.readUInt32LE(at) >= HAS_HEADERS ? 4 : 0);
    if (end > block.length || content > end - HASH_BYTES) break;
    const sum = hasher.create(key);
    sum.append(block.subarray(at + 4, at + 20));
    sum.append(block.subarray(at + HEAD_BYTES, subjectEnd));
    sum.append(block.subarray(content, end - HASH_BYTES));
    if (!block.subarray(end - HASH_BYTES, end).equals(sum.finalize64())) break;
    at = end;
  }
  return at;
}

/** Whether the bytes after the last good record are a write that is under way or was interrupted, which NATS repairs. */
function isTornWrite(rest: Buffer): boolean {
  if (rest.length < HEAD_BYTES || rest.every((byte) => byte === 0)) return true;
  // A damaged length also reaches past the end of the file, but then the next sequence number follows.
  const next = Buffer.alloc(8);
  next.writeBigUInt64LE(BigInt.asUintN(64, rest.readBigUInt64LE(4) + 1n));
  return lengthAt(rest, 0) > rest.length && !rest.includes(next);
}

function lengthAt(block: Buffer, at: number): number {
  return block.readUInt32LE(at) % HAS_HEADERS;
}

function orIfGone<T>(value: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code !== "ENOENT") throw error;
    return value;
  };
}
