import { SteppeError } from "@steppe/model";

/** Above the largest list a region gives; a job alone is at most 1 MiB. */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * How much may be under way to one end before it says that it took it in: 2.6 MB in one round trip. Node's 64 KiB would
 * take 40 of them, 4 s over a line of 100 ms.
 */
export const WINDOW_BYTES = 4 * 1024 * 1024;
/** A batch with this many bytes is sent; what is larger than that travels alone, and a longer answer in such pieces. */
export const BATCH_BYTES = 256 * 1024;
/** Above what a call or a reply has around its message. */
const AROUND_BYTES = 1024;

/** The longest message of one call that still fits into a batch. */
export const CALL_BYTES_MAX = MESSAGE_BYTES_MAX - AROUND_BYTES;

/** Of the messages that wait to be sent over one connection, each way. */
const UNSENT_BYTES_MAX = 4 * MESSAGE_BYTES_MAX;
/** A message up to this size always passes: heartbeats, pings, and the responses to writes. */
const SHORT_BYTES = 16 * 1024;

interface Carried {
  readonly Message: Uint8Array;
}

export function bytesOf(items: Iterable<Carried>): number {
  let bytes = 0;
  for (const { Message } of items) bytes += Message.length;
  return bytes;
}

/** Why a message may not join those that wait for a slow peer; undefined if it may. */
export function congestion(message: Uint8Array, unsentBytes: () => number): SteppeError | undefined {
  if (message.length <= SHORT_BYTES || unsentBytes() + message.length <= UNSENT_BYTES_MAX) return undefined;
  return new SteppeError("timeout", `the connection is congested: ${unsentBytes()} bytes are waiting to be sent`);
}

/** Cuts what is to be sent into the batches that it is sent in, in order. */
export function* batches<Item extends Carried>(items: readonly Item[]): Generator<Item[], void> {
  let batch: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (batch.length > 0 && bytes + item.Message.length > BATCH_BYTES) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(item);
    bytes += item.Message.length + AROUND_BYTES;
  }
  if (batch.length > 0) yield batch;
}
