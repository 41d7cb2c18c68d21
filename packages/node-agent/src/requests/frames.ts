import { timer } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";

/** A chunk of a streamed file, or an event without data, such as "file deleted". */
export interface Frame {
  readonly File: string;
  /** The position of `Data` in the file. */
  readonly Offset: number;
  readonly Data: Uint8Array;
  readonly FileEvent: string;
}

/** The interval of heartbeat frames, without which a reader would consider an idle connection lost. */
const HEARTBEAT_MS = 1_000;
/** The most data in a frame, as in Nomad. */
const FRAME_BYTES = 64 * 1024;
const HEARTBEAT = Buffer.from("{}");
const NOTHING_YET = new Uint8Array(0);

/** Encodes frames as the API's stream of JSON objects, with `{}` as a heartbeat after each idle second. */
export class FrameWriter {
  readonly #clock: Clock;
  readonly #plain: boolean;

  constructor(clock: Clock, plain: boolean) {
    this.#clock = clock;
    this.#plain = plain;
  }

  async *write(frames: AsyncGenerator<Frame, void>, signal: AbortSignal): AsyncGenerator<Uint8Array, void> {
    // An empty chunk lets the reader know at once that the stream is open.
    yield NOTHING_YET;
    let next = frames.next();
    try {
      while (!signal.aborted) {
        const result = await this.#orHeartbeat(next, signal);
        if (result === undefined) {
          if (!this.#plain) yield HEARTBEAT;
          continue;
        }
        if (result.done === true) return;
        const chunk = this.#plain ? result.value.Data : encode(result.value);
        if (chunk.length > 0) yield chunk;
        next = frames.next();
      }
    } finally {
      await frames.return(undefined);
    }
  }

  /** Undefined when it is time for a heartbeat. */
  async #orHeartbeat<T>(next: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    const late = Promise.withResolvers<undefined>();
    const wake = () => late.resolve(undefined);
    const cancel = timer(this.#clock, HEARTBEAT_MS, wake);
    signal.addEventListener("abort", wake);
    try {
      return await Promise.race([next, late.promise]);
    } finally {
      cancel();
      signal.removeEventListener("abort", wake);
    }
  }
}

/** Splits long data into several frames, and omits empty fields. */
function encode({ File, Offset, Data, FileEvent }: Frame): Uint8Array {
  const data = Buffer.from(Data.buffer, Data.byteOffset, Data.length);
  const last = Object.entries({ File, FileEvent }).flatMap(([name, text]) =>
    text === "" ? [] : `"${name}":${JSON.stringify(text)}`,
  );
  let frames = "";
  for (let at = 0; at === 0 || at < data.length; at += FRAME_BYTES) {
    const offset = Offset + at > 0 ? [`"Offset":${Offset + at}`] : [];
    // Base64 needs no escapes, for which `JSON.stringify` would scan it.
    const base64 = data.length > 0 ? [`"Data":"${data.toString("base64", at, at + FRAME_BYTES)}"`] : [];
    frames += `{${[...offset, ...base64, ...last].join(",")}}`;
  }
  return Buffer.from(frames);
}
