/**
 * The files in which nats-server stores a stream or a Raft log: `<name>/msgs/<n>.blk`.
 *
 * Each record has, in little-endian order: its length (32 bits; the highest bit is set if the record has headers),
 * sequence and time (64 bits each), subject length (16), the subject, the length of any headers (32), the content, and
 * a HighwayHash-64 of all fields but the lengths. The hash key is the SHA-256 of `<name>-<n>`.
 */
import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { WasmHighwayHash } from "highwayhasher";

export const BLOCK: RegExp = /([^/]+)\/msgs\/(\d+)\.blk$/;
const HEAD_BYTES = 22;
const HASH_BYTES = 8;
const HAS_HEADERS = 0x8000_0000;
/** The two highest bits of the 64-bit sequence field mark a record as erased, or as a tombstone. */
const SEQUENCE_BITS = 62;

export type BlockPart =
  | { readonly kind: "record"; readonly sequence: number; readonly content: Buffer }
  /** Damaged bytes, from offset `at` to the next valid record or the end of the block. */
  | { readonly kind: "damage"; readonly at: number };

/** A missing file is treated as an empty block. */
export async function readBlock(path: string): Promise<Iterable<BlockPart>> {
  const [, name, index] = BLOCK.exec(path) ?? [];
  const key = hash("sha256", `${name}-${index}`, "buffer");
  const hasher = await WasmHighwayHash.loadModule();
  return partsOf(await readFile(path).catch(orIfGone(Buffer.alloc(0))), (fields) => {
    const sum = hasher.create(key);
    for (const field of fields) sum.append(field);
    return sum.finalize64();
  });
}

function* partsOf(block: Buffer, checksum: (fields: readonly Buffer[]) => Uint8Array): Iterable<BlockPart> {
  let isInDamage = false;
  for (let at = 0; at + HEAD_BYTES <= block.length; ) {
    const end = at + lengthAt(block, at);
    const subjectEnd = at + HEAD_BYTES + block.readUInt16LE(at + 20);
    const start = subjectEnd + (block.readUInt32LE(at) >= HAS_HEADERS ? 4 : 0);
    if (end <= block.length && start <= end - HASH_BYTES) {
      const content = block.subarray(start, end - HASH_BYTES);
      const sum = checksum([block.subarray(at + 4, at + 20), block.subarray(at + HEAD_BYTES, subjectEnd), content]);
      if (block.subarray(end - HASH_BYTES, end).equals(sum)) {
        yield {
          kind: "record",
          sequence: Number(BigInt.asUintN(SEQUENCE_BITS, block.readBigUInt64LE(at + 4))),
          content,
        };
        [at, isInDamage] = [end, false];
        continue;
      }
    }
    if (!isInDamage) {
      if (isTornWrite(block.subarray(at))) return;
      yield { kind: "damage", at };
    }
    [at, isInDamage] = [at + 1, true];
  }
}

/** Whether the bytes after the last good record are a write that is under way or was interrupted, which NATS repairs. */
function isTornWrite(rest: Buffer): boolean {
  if (rest.every((byte) => byte === 0)) return true;
  // A damaged length field can also point past the end of the file, but then a later record, with the next sequence
  // number, is found in the remaining bytes.
  const next = Buffer.alloc(8);
  next.writeBigUInt64LE(BigInt.asUintN(64, rest.readBigUInt64LE(4) + 1n));
  return lengthAt(rest, 0) > rest.length && !rest.includes(next);
}

function lengthAt(block: Buffer, at: number): number {
  return block.readUInt32LE(at) % HAS_HEADERS;
}

export function orIfGone<T>(value: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code !== "ENOENT") throw error;
    return value;
  };
}
