import type { Socket } from "node:net";

/** More than pings, heartbeats and a few log lines bring in two seconds, and less than any usable link carries. */
const TRANSFER_BYTES = 4 * 1024;

/** Tells, each time it is asked, what a socket has carried since the last time. */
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
    // A full send buffer drains only as the peer acknowledges. That is the one sign of life from a server of an earlier
    // release, and on versions of Node whose HTTP/2 does not read while a write is blocked.
    const hasDrained = this.#unsent > 0 && unsent !== this.#unsent;
    const hasRead = read > this.#read;
    [this.#read, this.#unsent] = [read, unsent];
    if (!hasDrained && read - this.#readAtMark < TRANSFER_BYTES) return hasRead ? "trickle" : "none";
    this.mark();
    return "transfer";
  }

  /** What has arrived so far does not count toward the next `transfer`. */
  mark(): void {
    this.#readAtMark = this.#read;
  }
}

interface Handle {
  readonly writeQueueSize?: number;
  /** The TCP handle under a TLS one. */
  readonly _parent?: Handle;
}

/** What the kernel has not accepted yet. HTTP/2 writes past `writableLength`; slow-lines.test.ts guards these fields. */
function unsentBytes(socket: Socket): number {
  const handle = (socket as { _handle?: Handle | null })._handle;
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
}
