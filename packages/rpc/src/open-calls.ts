import type { Capacity, Ticket } from "@steppe/concurrency";
import { CLOSING } from "./grpc-errors.ts";

interface OpenCall {
  readonly isHeld: boolean;
  readonly ticket: Ticket;
  readonly connection: string;
}

export interface NewCall {
  /** The caller's `address:port`. */
  readonly peer: string;
  /** A stream or a blocking query. On close, it is aborted, not awaited. */
  readonly isHeld: boolean;
  /** See `Capacity`. */
  readonly isVital: boolean;
  /** The size of the encoded request. */
  readonly bytes: number;
}

/** Bounds the open calls, on each connection and in all, and has their abort controllers. */
export class OpenCalls {
  closing = false;
  readonly #capacity: Capacity;
  #open = new Map<AbortController, OpenCall>();
  #counts = new Map<string, number>();
  #onClose = new Set<() => void>();

  constructor(capacity: Capacity) {
    this.#capacity = capacity;
  }

  /** Throws `overloaded`. */
  add({ peer, isHeld, isVital, bytes }: NewCall): AbortController {
    const kind = isVital ? "vital" : isHeld ? "held" : "short";
    // One connection carries all requests of another server, so each kind has its own count.
    const connection = `${kind} ${peer}`;
    const count = this.#counts.get(connection) ?? 0;
    if (count >= this.#capacity.callsMax) throw this.#capacity.refusal("connection");
    if (!this.#capacity.hasRoom(kind)) throw this.#capacity.refusal("requests");
    this.#counts.set(connection, count + 1);
    const ticket = this.#capacity.enter(kind);
    ticket.addMessage(bytes);
    const controller = new AbortController();
    this.#open.set(controller, { isHeld, ticket, connection });
    if (this.closing && isHeld) controller.abort(closingError());
    return controller;
  }

  remove(controller: AbortController): void {
    const call = this.#open.get(controller);
    if (call === undefined) return;
    this.#open.delete(controller);
    call.ticket.close();
    const left = (this.#counts.get(call.connection) ?? 1) - 1;
    if (left === 0) this.#counts.delete(call.connection);
    else this.#counts.set(call.connection, left);
  }

  /** Registers a listener for the start of shutdown. Returns a function that unregisters it. */
  onClose(closing: () => void): () => void {
    this.#onClose.add(closing);
    return () => void this.#onClose.delete(closing);
  }

  close(): void {
    this.closing = true;
    for (const [controller, { isHeld }] of this.#open) if (isHeld) controller.abort(closingError());
    for (const closing of this.#onClose) closing();
  }

  abortAll(): void {
    for (const controller of this.#open.keys()) controller.abort(closingError());
  }
}

function closingError(): Error {
  return new Error(CLOSING.message);
}
