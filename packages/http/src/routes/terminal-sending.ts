// Sends the input of an exec session to the node agent, without waiting for a round trip. Calls can overtake each other,
// because each may pass through other servers. So the calls are numbered, and the node agent puts them in order.
import { setMaxListeners } from "node:events";
import { exponentialMs, retry } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { ClientInputResponse } from "@steppe/proto";
import type { TerminalInput } from "./terminal-input.ts";

/** The most input in unanswered calls. At a round trip of 80 ms, this allows about 10 MB of data a second. */
const IN_FLIGHT_BYTES_MAX = 2 ** 20;
/** What a call counts for at least, which limits the number of calls with tiny messages. */
const CALL_BYTES_MIN = 1024;
/** Messages that are waiting share a call, until the call has this size. */
const BATCH_BYTES = 64 * 1024;
const SEPARATOR = Uint8Array.of(0);
const RETRY = { baseMs: 100, maxMs: 5_000 };

type Input = Pick<TerminalInput, "next" | "nextIfReady">;

/**
 * Keeps many calls in flight. A call that fails is repeated, since the node agent drops duplicates. If the node agent is
 * out of reach, the stream of its output fails too, and that ends the session. Rejects once the session ends.
 */
export async function sendInput(
  input: Input,
  deliver: (data: Uint8Array) => Promise<ClientInputResponse>,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  signal: AbortSignal,
): Promise<never> {
  setMaxListeners(Number.POSITIVE_INFINITY, signal);
  const deliverSurely = (data: Uint8Array) =>
    retry(
      clock,
      signal,
      async () => {
        if ((await deliver(data)).Missed) throw new Error("no server has the session");
      },
      (err, failures) => {
        logger.debug({ err }, "failed to forward exec input; retrying");
        return exponentialMs(RETRY, failures);
      },
    );
  // The oldest call is awaited first, so that the node agent never holds more than this window out of order.
  const inFlight: { readonly bytes: number; readonly done: Promise<void> }[] = [];
  let inFlightBytes = 0;
  for (let number = 0; ; number++) {
    const batch = await nextBatch(input, number);
    signal.throwIfAborted();
    const bytes = Math.max(batch.length, CALL_BYTES_MIN);
    inFlight.push({ bytes, done: deliverSurely(batch) });
    inFlightBytes += bytes;
    while (inFlightBytes >= IN_FLIGHT_BYTES_MAX) {
      const oldest = inFlight.shift();
      await oldest?.done;
      inFlightBytes -= oldest?.bytes ?? 0;
    }
  }
}

/** The number, and then each message after a zero byte, which JSON cannot contain. */
async function nextBatch(input: Input, number: number): Promise<Buffer> {
  const parts: Uint8Array[] = [Buffer.from(String(number))];
  let bytes = 0;
  let message: Uint8Array | undefined = await input.next();
  while (message !== undefined) {
    parts.push(SEPARATOR, message);
    bytes += SEPARATOR.length + message.length;
    message = bytes < BATCH_BYTES ? input.nextIfReady() : undefined;
  }
  return Buffer.concat(parts);
}
