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
    const done = new AbortController();
    const late = this.#clock.after(HEARTBEAT_MS, AbortSignal.any([signal, done.signal])).then(
      () => undefined,
      () => undefined,
    );
    try {
      return await Promise.race([next, late]);
    } finally {
      done.abort();
    }
  }
}

/** Omits empty fields. */
function encode({ File, Offset, Data, FileEvent }: Frame): Uint8Array {
  const fields = {
    ...(Offset > 0 && { Offset }),
    ...(Data.length > 0 && { Data: Buffer.from(Data).toString("base64") }),
    ...(File !== "" && { File }),
    ...(FileEvent !== "" && { FileEvent }),
  };
  return Buffer.from(JSON.stringify(fields));
}
