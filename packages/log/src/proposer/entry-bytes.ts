import { Command, Entry } from "@steppe/proto";
import { VERSION_MARKER } from "./version-marker.ts";

// An entry on the wire is its time and then its commands, each with a tag and a length. So the
// bytes of an entry are put together from commands that were encoded, once, when they arrived.

const COMMANDS_TAG = (2 << 3) | 2;
/** Tag and ten bytes of a 64-bit varint. */
const TIME_BYTES_MAX = 11;

/** Most bytes that an entry of this one command takes, with room for the version marker. */
export function entrySizeOf(command: Uint8Array): number {
  return TIME_BYTES_MAX + framedSizeOf(command) + framedSizeOf(VERSION_MARKER);
}

/** What a command adds to an entry, bytes. */
export function framedSizeOf(command: Uint8Array): number {
  return 1 + varintSize(command.length) + command.length;
}

/** The same bytes as `Entry.encode` of the time and the decoded commands. */
export function encodeEntry(time: number, commands: readonly Uint8Array[]): Uint8Array {
  const head = Entry.encode({ Time: time, Commands: [] }).finishShared();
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
): Uint8Array {
  const names = { RequestID: requestId, Fingerprint: fingerprint, RememberLong: rememberLong };
  return Command.encode({ ...names, IDSeed: seed, Kind: kind }).finishShared();
}

/** Beside the bytes of a command's piece and its names. */
const PIECE_HEADROOM = 64;
const NO_SEED = new Uint8Array(0);

/**
 * An encoded command as pieces that fit into an entry of `payloadMax` bytes each, and are commands themselves. `cut`
 * names them; with the last one, the state machine has them all and applies the command.
 */
export function cutCommand(
  command: Uint8Array,
  requestId: string,
  cut: string,
  payloadMax: number,
): readonly Uint8Array[] {
  const room = payloadMax - TIME_BYTES_MAX - PIECE_HEADROOM - Buffer.byteLength(requestId) - Buffer.byteLength(cut);
  const count = Math.ceil(command.length / room);
  return Array.from({ length: count }, (_, number) => {
    const last = number === count - 1;
    const bytes = command.subarray(number * room, (number + 1) * room);
    const piece = { Cut: cut, Number: number, Bytes: bytes, Last: last };
    return encodeCommand(last ? requestId : "", NO_SEED, { $case: "CommandPiece", value: piece });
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
