import type { Socket } from "node:net";

/**
 * Receiving this many bytes counts as progress of a large message. It is more than the pings, heartbeats and few log
 * lines of two seconds, and less than any usable link carries in that time.
 */
const TRANSFER_BYTES = 4 * 1024;

/** Classifies a socket's traffic since the previous sample. */
export class SocketProgress {
  readonly #socket: Socket;
  #read = 0;
  #readAtMark = 0;
  #unsent = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** `transfer`: part of a large message has moved, in either direction. `trickle`: a few bytes have arrived. */
  sample(): "transfer" | "trickle" | "none" {
    const [read, unsent] = [this.#socket.bytesRead, unsentBytes(this.#socket)];
    // A full send buffer drains only as the remote end acknowledges data. During an upload, that is the only sign of
    // life on versions of Node whose HTTP/2 does not read while a write is blocked.
    const hasDrained = this.#unsent > 0 && unsent !== this.#unsent;
    const hasRead = read > this.#read;
    [this.#read, this.#unsent] = [read, unsent];
    if (!hasDrained && read - this.#readAtMark < TRANSFER_BYTES) return hasRead ? "trickle" : "none";
    this.mark();
    return "transfer";
  }

  /** Resets the count of received bytes towards the next `transfer`. */
  mark(): void {
    this.#readAtMark = this.#read;
  }
}

interface Handle {
  readonly writeQueueSize?: number;
  /** The TCP handle beneath a TLS handle. */
  readonly _parent?: Handle;
}

/**
 * Bytes that the kernel has not accepted yet. HTTP/2 bypasses `writableLength`, so this reads Node's private fields,
 * which slow-lines.release.test.ts guards.
 */
function unsentBytes(socket: Socket): number {
  const handle = (socket as { _handle?: Handle | null })._handle;
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
}
