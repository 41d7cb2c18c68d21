// Demultiplexes the output of a container without a TTY. Each frame has an 8-byte header with its stream and length.

export interface Frame {
  readonly stream: "stdout" | "stderr";
  readonly data: Buffer;
}

export const HEADER_BYTES = 8;
const STDERR = 2;
/** Stream 3 carries the engine's own errors, which are no output of the container. */
const ENGINE_ERROR = 3;
const FRAME_BYTES_MAX = 16 * 2 ** 20;

export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);

  /** Returns the frames that this chunk completes. Throws for a malformed header. */
  read(chunk: Buffer): Frame[] {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const frames: Frame[] = [];
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      const [stream, length] = [bytes.readUInt8(at), bytes.readUInt32BE(at + 4)];
      if (stream > ENGINE_ERROR || length > FRAME_BYTES_MAX) {
        throw new Error(`the Docker engine sent a malformed output frame (stream ${stream}, ${length} bytes)`);
      }
      const end = at + HEADER_BYTES + length;
      if (end > bytes.length) break;
      const data = bytes.subarray(at + HEADER_BYTES, end);
      if (stream !== ENGINE_ERROR) frames.push({ stream: stream === STDERR ? "stderr" : "stdout", data });
      at = end;
    }
    this.#rest = bytes.subarray(at);
    return frames;
  }
}
