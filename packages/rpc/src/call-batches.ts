import { SteppeError } from "@steppe/model";

/** Larger than the largest list response of a region. A single job is at most 1 MiB. */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * The HTTP/2 flow-control window. A 2.6 MB message takes one round trip. With Node's default of 64 KiB it would take 40
 * round trips, or 4 s over a link with a 100 ms round trip.
 */
export const WINDOW_BYTES = 4 * 1024 * 1024;
/** The size limit of a batch, and the chunk size of large responses. A larger message gets a batch of its own. */
export const BATCH_BYTES = 256 * 1024;
/** An upper bound on the envelope overhead of one call or reply. */
const AROUND_BYTES = 1024;

/** The longest message of one call that still fits into a batch. */
export const CALL_BYTES_MAX = MESSAGE_BYTES_MAX - AROUND_BYTES;

/** The limit on bytes queued for sending on one connection, in each direction. */
const UNSENT_BYTES_MAX = 4 * MESSAGE_BYTES_MAX;
/** Messages up to this size are exempt from `UNSENT_BYTES_MAX`: heartbeats, pings, and the responses to writes. */
const SHORT_BYTES = 16 * 1024;

interface Carried {
  readonly Message: Uint8Array;
}

export function bytesOf(items: Iterable<Carried>): number {
  let bytes = 0;
  for (const { Message } of items) bytes += Message.length;
  return bytes;
}

/** Returns an error if the connection's send queue is too full to accept the message. */
export function congestion(message: Uint8Array, unsentBytes: () => number): SteppeError | undefined {
  if (message.length <= SHORT_BYTES || unsentBytes() + message.length <= UNSENT_BYTES_MAX) return undefined;
  return new SteppeError("timeout", `the connection is congested: ${unsentBytes()} bytes are waiting to be sent`);
}

/** Splits the items into batches of about `BATCH_BYTES`, in order. */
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
