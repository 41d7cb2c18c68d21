// The secrets of tokens and nodes stay in their region: what the feed sends has a mask in the place of each. `apply`
// only compares these secrets, and from log version 19 no digest covers them, so a replica of the masked log reaches
// the region's digests. Only the messages that can hold a secret are decoded, so that a feed costs its server little.
import { hash } from "node:crypto";
import { type AclObjects, ChangeAcl, Command, Entry, RegisterNode, SnapshotRecord } from "@steppe/proto";
import { BinaryReader } from "@steppe/proto/wire";
import { SnapshotRecords } from "@steppe/state";

/** As long as the UUID that it replaces, because outcomes are evicted by their size. */
function mask(secret: string): string {
  return hash("sha256", secret, "base64url").slice(0, 36);
}

function maskNode(node: { SecretID: string } | undefined): void {
  if (node !== undefined) node.SecretID = mask(node.SecretID);
}

function maskTokens(objects: AclObjects | undefined): void {
  for (const it of objects?.Tokens ?? []) it.SecretID = mask(it.SecretID);
  for (const it of objects?.OneTimeTokens ?? []) it.OneTimeSecretID = mask(it.OneTimeSecretID);
}

const firstTag = (message: Uint8Array): number => new BinaryReader(message).uint32();

const COMMAND_TAGS = [
  Command.create({ Kind: { $case: "RegisterNode", value: RegisterNode.create() } }),
  Command.create({ Kind: { $case: "ChangeAcl", value: ChangeAcl.create() } }),
].map((it) => firstTag(Command.encode(it).finish()));

const RECORD_TAGS = (["Node", "PurgedNode", "Acl", "Outcome"] as const).map(($case) =>
  firstTag(SnapshotRecord.encode(SnapshotRecord.create({ Kind: { $case, value: {} } })).finish()),
);

const LENGTH_DELIMITED = 2;

/** The tag and the bytes of each field that holds a message or text. */
function* fieldsOf(message: Uint8Array): Generator<readonly [tag: number, bytes: Uint8Array]> {
  for (const reader = new BinaryReader(message); reader.pos < reader.len; ) {
    const tag = reader.uint32();
    if ((tag & 7) !== LENGTH_DELIMITED) {
      reader.skip(tag & 7);
      continue;
    }
    // Not `reader.bytes()`, which copies them.
    const length = reader.uint32();
    reader.pos += length;
    yield [tag, message.subarray(reader.pos - length, reader.pos)];
  }
}

function hasSecrets(entry: Uint8Array): boolean {
  for (const [, command] of fieldsOf(entry)) {
    for (const [tag] of fieldsOf(command)) if (COMMAND_TAGS.includes(tag)) return true;
  }
  return false;
}

export function maskEntry(payload: Uint8Array): Uint8Array {
  if (!hasSecrets(payload)) return payload;
  const entry = Entry.decode(payload);
  for (const { Kind } of entry.Commands) {
    if (Kind?.$case === "RegisterNode") maskNode(Kind.value.Node);
    if (Kind?.$case !== "ChangeAcl") continue;
    const { Put, Remove } = Kind.value;
    maskTokens(Put);
    if (Remove !== undefined) Remove.OneTimeTokens = Remove.OneTimeTokens.map(mask);
  }
  return Entry.encode(entry).finish();
}

/** Takes and yields the records of a snapshot, in chunks. */
export async function* maskSnapshot(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const records = new SnapshotRecords();
  for await (const chunk of chunks) {
    const bodies = [...records.split(chunk)].map(maskRecord);
    yield Buffer.concat(bodies.flatMap((body) => [lengthOf(body), body]));
  }
}

function maskRecord(body: Uint8Array): Uint8Array {
  if (!RECORD_TAGS.includes(firstTag(body))) return body;
  const { Kind } = SnapshotRecord.decode(body);
  if (Kind?.$case === "Node" || Kind?.$case === "PurgedNode") maskNode(Kind.value);
  else if (Kind?.$case === "Acl") maskTokens(Kind.value);
  else if (Kind?.$case === "Outcome" && Kind.value.Outcome?.AclWritten) maskTokens(Kind.value.Outcome.AclWritten);
  else return body;
  return SnapshotRecord.encode({ Kind }).finish();
}

function lengthOf(body: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(body.length);
  return bytes;
}
