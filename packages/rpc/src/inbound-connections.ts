// Distinguishes a slow link from a dead one, on the serving side. `keepalive.ts` is the calling side.
//
// 1. A connection on which no bytes arrive for 15 s is closed, with its open calls. A late ping response alone does not
//    close a connection.
// 2. While a large request arrives, the server sends acknowledgements, since the caller's own ping is queued behind
//    that request.
import type { Socket } from "node:net";
import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { peerOf } from "./listener.ts";
import { SocketProgress } from "./socket-progress.ts";

/** How often the server pings callers, so that even an idle caller sends some bytes. */
export const PING_CALLER_MS = 10_000;
const TICK_MS = 250;
/**
 * Longer than an agent waits for its own ping on the poorest link. Counted in ticks, so that a pause of this process is
 * not mistaken for the silence of all callers.
 */
const SILENT_TICKS = (PING_CALLER_MS + 5_000) / TICK_MS;

interface Inbound {
  readonly socket: Socket;
  readonly progress: SocketProgress;
  silentTicks: number;
  onTransfer?: () => void;
}

export class InboundConnections {
  readonly #byPeer = new Map<string, Inbound>();
  readonly #clock: Clock;
  readonly #closed = new AbortController();
  #isClosing = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    void this.#watch();
  }

  add(socket: Socket): void {
    const peer = peerOf(socket);
    const inbound = { socket, progress: new SocketProgress(socket), silentTicks: 0 };
    this.#byPeer.set(peer, inbound);
    socket.once("close", () => {
      // A newer connection may already have reused this address and port.
      if (this.#byPeer.get(peer) === inbound) this.#byPeer.delete(peer);
      this.#endIfClosed();
    });
  }

  /**
   * Calls `listener` a few times a second while a large message makes progress on the connection from `address:port`.
   */
  onTransfer(peer: string, listener: () => void): void {
    const inbound = this.#byPeer.get(peer);
    if (inbound !== undefined) inbound.onTransfer = listener;
  }

  /**
   * Destroys the sockets still open after `graceMs`. grpc-js leaves them open, as it treats a closing session as
   * closed.
   */
  close(graceMs: number): void {
    this.#isClosing = true;
    void pause(this.#clock, graceMs, this.#closed.signal).then(() => {
      for (const { socket } of this.#byPeer.values()) socket.destroy();
    });
    this.#endIfClosed();
  }

  #endIfClosed(): void {
    if (this.#isClosing && this.#byPeer.size === 0) this.#closed.abort();
  }

  async #watch(): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      for (const inbound of this.#byPeer.values()) {
        const progress = inbound.progress.sample();
        inbound.silentTicks = progress === "none" ? inbound.silentTicks + 1 : 0;
        if (progress === "transfer") inbound.onTransfer?.();
        else if (inbound.silentTicks >= SILENT_TICKS) inbound.socket.destroy();
      }
      await pause(this.#clock, TICK_MS, signal);
    }
  }
}
