import { Command, Entry } from "@steppe/proto";

// An encoded entry is its time followed by its commands, each with a protobuf tag and length. So each command is
// encoded only once, on arrival, and entries are assembled by concatenation.

const COMMANDS_TAG = (2 << 3) | 2;
/** The time and its era: each a tag and ten bytes of a 64-bit varint. */
const TIME_BYTES_MAX = 22;

/** Maximum size of an entry that holds only this command. */
export function entrySizeOf(command: Uint8Array): number {
  return TIME_BYTES_MAX + framedSizeOf(command);
}

/** Size of a command within an entry, including its tag and length. */
export function framedSizeOf(command: Uint8Array): number {
  return 1 + varintSize(command.length) + command.length;
}

/** Decodes as the `Entry` of the time, the era and the decoded commands. */
export function encodeEntry(time: number, commands: readonly Uint8Array[], era = 0): Uint8Array {
  const head = Entry.encode({ Time: time, Era: era || undefined, Commands: [] }).finishShared();
  let size = head.length;
  for (const command of commands) size += framedSizeOf(command);
  const bytes = new Uint8Array(size);
  bytes.set(head);
  let at = head.length;
  for (const command of commands) {
    bytes[at++] = COMMANDS_TAG;
    at = writeVarint(bytes, at, command.length);
    bytes.set(command, at);
    at += command.length;
  }
  return bytes;
}

export function encodeCommand(
  requestId: string,
  seed: Uint8Array,
  kind: NonNullable<Command["Kind"]>,
  fingerprint = "",
  rememberLong?: boolean,
  traceparent?: string,
): Uint8Array {
  const names = { RequestID: requestId, Fingerprint: fingerprint, RememberLong: rememberLong };
  return Command.encode({ ...names, IDSeed: seed, Traceparent: traceparent, Kind: kind }).finishShared();
}

/** Room for a chunk's encoding overhead, beyond its data and its two IDs. */
const CHUNK_HEADROOM = 64;
const NO_SEED = new Uint8Array(0);

/**
 * Splits an encoded command into `CommandPiece` commands that each fit an entry of `payloadMax` bytes. All chunks
 * share `splitId`. The state machine reassembles and applies the command when the last chunk arrives.
 */
export function splitCommand(
  command: Uint8Array,
  requestId: string,
  splitId: string,
  payloadMax: number,
): readonly Uint8Array[] {
  const room = payloadMax - TIME_BYTES_MAX - CHUNK_HEADROOM - Buffer.byteLength(requestId) - Buffer.byteLength(splitId);
  const count = Math.ceil(command.length / room);
  return Array.from({ length: count }, (_, number) => {
    const last = number === count - 1;
    const bytes = command.subarray(number * room, (number + 1) * room);
    const chunk = { Cut: splitId, Number: number, Bytes: bytes, Last: last };
    return encodeCommand(last ? requestId : "", NO_SEED, { $case: "CommandPiece", value: chunk });
  });
}

function varintSize(value: number): number {
  let size = 1;
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) size++;
  return size;
}

function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let position = at;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) bytes[position++] = (rest & 0x7f) | 0x80;
  bytes[position++] = rest;
  return position;
}
