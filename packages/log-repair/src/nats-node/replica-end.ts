/**
 * Reads from the files of a stopped nats-server the last sequence in its replica of a stream. The Raft log counts too:
 * a follower confirms a message once that is in its Raft log, and moves the message to the stream only once it hears of
 * the commit.
 *
 * A record of a Raft log has the leader's peer ID, 32 more bytes, the number of its entries (16 bits), and for each
 * entry its length (32), its type (8) and its data. A normal entry's data is an operation (8); if the operation stores
 * a message, the previous message's sequence follows (64). A snapshot has its term and index (64 each), the length of
 * its peers (32), the peers, a magic byte and a version, and then the stream's state as varints. All is little-endian.
 */
import { hash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { readBlock } from "./blocks.ts";

/**
 * The last sequence reported for a replica whose last record is unreadable. It is so high that no server's journal can
 * appear to hold everything that the replica had.
 */
export const UNKNOWN_END: number = Number.MAX_SAFE_INTEGER;

const ENTRIES_AT = 42;
const NORMAL_ENTRY = 0;
const OPERATION = { message: 4, purge: 5, compressedMessage: 14 };
const SNAPSHOT = /^snap\.\d+\.\d+$/;
const PEERS_AT = 20;
const STREAM_STATE_MAGIC = 42;
const SEQUENCE_BYTES = 8;
const PEER_ID_BYTES = 8;
const PEER_ID_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/**
 * Resolves with a sequence beyond which the replica has neither confirmed nor committed a message.
 *
 * `shutDown` is the node's name if nats-server shut down cleanly. The stream then holds everything that the node
 * committed as leader, so the node's own proposals at the end of its Raft log are ignored. A leader that loses its
 * majority always leaves such uncommitted proposals.
 */
export async function replicaEnd(stream: string, raftLog: string, shutDown?: string): Promise<number> {
  try {
    return Math.min(Math.max(await streamEnd(stream), await raftLogEnd(raftLog, shutDown)), UNKNOWN_END);
  } catch {
    return UNKNOWN_END;
  }
}

async function streamEnd(folder: string): Promise<number> {
  for await (const { sequence } of newestFirst(folder)) return sequence;
  return 0;
}

async function raftLogEnd(folder: string, shutDown: string | undefined): Promise<number> {
  let self = shutDown && peerIdOf(shutDown);
  for await (const { content } of newestFirst(folder)) {
    if (content.toString("latin1", 0, PEER_ID_BYTES) === self) continue;
    // Another leader wrote this record, and may have committed this node's earlier proposals. So stop skipping the
    // records that this node wrote as leader.
    self = undefined;
    const last = lastMessageIn(content);
    if (last > 0) return last;
  }
  // Check the snapshots: a replica that receives a snapshot drops its Raft log before its stream has the messages that
  // the snapshot covers.
  const names = (await readdir(join(folder, "snapshots"))).filter((name) => SNAPSHOT.test(name));
  const snapshots = await Promise.all(names.map((name) => readFile(join(folder, "snapshots", name))));
  return Math.max(0, ...snapshots.map(lastSequenceIn));
}

function lastSequenceIn(snapshot: Buffer): number {
  let at = PEERS_AT + snapshot.readUInt32LE(PEERS_AT - 4);
  if (snapshot.readUInt8(at) !== STREAM_STATE_MAGIC) return UNKNOWN_END;
  at += 2;
  const varint = (): number => {
    const byte = snapshot.readUInt8(at++);
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * varint();
  };
  const [_messages, _bytes, _first, last] = [varint(), varint(), varint(), varint()];
  return last;
}

/** The records of a stream or Raft log, newest first. Leaves out tombstones, and throws on reaching damaged bytes. */
async function* newestFirst(folder: string): AsyncIterable<{ sequence: number; content: Buffer }> {
  const names = (await readdir(join(folder, "msgs"))).filter((name) => name.endsWith(".blk"));
  for (const name of names.sort((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10))) {
    for (const part of [...(await readBlock(join(folder, "msgs", name)))].reverse()) {
      if (part.kind === "damage") throw new Error(`${name} is damaged`);
      if (part.content.length > 0) yield part;
    }
  }
}

function peerIdOf(node: string): string {
  const bytes = hash("sha256", node, "buffer").subarray(0, PEER_ID_BYTES);
  return Array.from(bytes, (byte) => PEER_ID_DIGITS[byte % PEER_ID_DIGITS.length]).join("");
}

function lastMessageIn(content: Buffer): number {
  let last = 0;
  for (let left = content.readUInt16LE(ENTRIES_AT - 2), at = ENTRIES_AT; left > 0; left--) {
    const entry = content.subarray(at + 4, at + 4 + content.readUInt32LE(at));
    at += 4 + entry.length;
    const [type, operation] = entry;
    if (type !== NORMAL_ENTRY || operation === undefined || operation === OPERATION.purge) continue;
    if (operation !== OPERATION.message && operation !== OPERATION.compressedMessage) return UNKNOWN_END;
    const data = entry.subarray(2);
    last = Number((operation === OPERATION.message ? data : startOfS2(data)).readBigUInt64LE()) + 1;
  }
  return last;
}

/** Decompresses the start of an S2 block. S2 extends Snappy: the length as a varint, then literals and copies. */
function startOfS2(block: Buffer): Buffer {
  const bytes: number[] = [];
  let at = block.findIndex((byte) => byte < 0x80) + 1;
  const take = (count: number) => {
    at += count;
    return block.readUIntLE(at - count, count);
  };
  while (bytes.length < SEQUENCE_BYTES) {
    const tag = take(1);
    const [kind, size] = [tag & 3, tag >> 2];
    if (kind === 0) {
      const length = 1 + (size < 60 ? size : take(size - 59));
      for (let n = 0; n < length && bytes.length < SEQUENCE_BYTES; n++) bytes.push(take(1));
      continue;
    }
    const [length, offset] =
      kind === 1 ? [4 + (size & 7), ((size >> 3) << 8) + take(1)] : [1 + size, take(2 * kind - 2)];
    if (offset === 0 || offset > bytes.length) throw new Error("an S2 block begins in an unknown way");
    for (let n = 0; n < length; n++) bytes.push(bytes.at(-offset) as number);
  }
  return Buffer.from(bytes);
}
