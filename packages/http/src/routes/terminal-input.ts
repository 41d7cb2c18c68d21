// Carries the input of an exec session from the client's websocket to the node agent. The websocket is paused while the
// command does not read, so that a large file can be piped into a slow command without filling an agent's memory.

import { timer } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import type { RawData, WebSocket } from "ws";

/** The most input to buffer before forwarding. Above this, the socket is paused. */
const WAITING_BYTES_MAX = 2 ** 20;
/** The most input that may be forwarded but not yet acknowledged by the node agent. */
const WINDOW_BYTES = 4 * 2 ** 20;
/** Pings keep a proxy from closing a quiet session. On a paused socket, only they reveal that the client has gone. */
const PING_MS = 2_000;
const ACKNOWLEDGEMENT = /^\{"read":(\d+)\}$/;

export class TerminalInput {
  readonly #socket: WebSocket;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #sentBytes = 0;
  /** How much input the node agent has acknowledged as read. */
  #readBytes = 0;
  #wake: () => void = () => undefined;
  #stopPinging: () => void = () => undefined;

  constructor(socket: WebSocket, clock: Clock, signal: AbortSignal) {
    this.#socket = socket;
    this.#clock = clock;
    this.#signal = signal;
    socket.on("message", (data: RawData) => this.#receive(bytesOf(data)));
    signal.addEventListener("abort", () => this.#wake());
    this.#pingLater();
  }

  /** The first message, which carries the ACL token and does not go to the node agent. */
  async handshake(): Promise<Uint8Array> {
    const message = await this.next();
    this.#sentBytes = 0;
    return message;
  }

  /** The next message, once the node agent has room for it. Rejects when the connection ends. */
  async next(): Promise<Uint8Array> {
    for (;;) {
      const next = this.nextIfReady();
      if (next !== undefined) return next;
      this.#signal.throwIfAborted();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Like `next`, but undefined instead of waiting. */
  nextIfReady(): Uint8Array | undefined {
    const next = this.#sentBytes - this.#readBytes < WINDOW_BYTES ? this.#waiting.shift() : undefined;
    if (next === undefined) return undefined;
    this.#sentBytes += next.length;
    this.#waitingBytes -= next.length;
    if (this.#waitingBytes < WAITING_BYTES_MAX) this.#socket.resume();
    return next;
  }

  /**
   * If the node agent's message acknowledges input that the command has read, records that and returns true. Such a
   * message must not be passed on to the client.
   */
  takeAcknowledgement(message: Uint8Array): boolean {
    const read = ACKNOWLEDGEMENT.exec(Buffer.from(message.subarray(0, 32)).toString("latin1"))?.[1];
    if (read === undefined) return false;
    this.#readBytes = Number(read);
    this.#wake();
    return true;
  }

  /** Drops further input once the command has ended. Keeps reading, in order to reach the client's close frame. */
  discard(): void {
    this.#socket.removeAllListeners("message");
    this.#waiting.length = 0;
    this.#stopPinging();
    this.#socket.resume();
  }

  #receive(message: Uint8Array): void {
    this.#waiting.push(message);
    this.#waitingBytes += message.length;
    if (this.#waitingBytes >= WAITING_BYTES_MAX) this.#socket.pause();
    this.#wake();
  }

  #pingLater(): void {
    this.#stopPinging = timer(this.#clock, PING_MS, () => {
      if (this.#signal.aborted) return;
      this.#socket.ping();
      this.#pingLater();
    });
  }
}

function bytesOf(data: RawData): Uint8Array {
  if (Array.isArray(data)) return Buffer.concat(data);
  return data instanceof ArrayBuffer ? new Uint8Array(data) : data;
}
