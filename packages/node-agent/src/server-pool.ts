// Tracks the region's servers. The agent uses one server until it fails, and then switches to another.

import { orAborted } from "@steppe/concurrency";
import type { Clock, Random } from "@steppe/model";
import type { NodeLeaseRequest, NodeLeaseResponse } from "@steppe/proto";
import type { Connect, NodeAgentServer } from "./server-api.ts";

/** The timeout of a unary call. */
const CALL_TIMEOUT_MS = 10_000;

/** Keeps the learned addresses across restarts. */
export interface ServerMemory {
  readonly learned: readonly string[];
  store(learned: readonly string[]): void;
}

export class ServerPool {
  readonly #connect: Connect;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #memory: ServerMemory | undefined;
  #configured: readonly string[];
  readonly #connections = new Map<string, NodeAgentServer>();
  #known: readonly string[];
  #current: string;
  #moved = new AbortController();
  #heard = new AbortController();

  constructor(configured: readonly string[], connect: Connect, clock: Clock, random: Random, memory?: ServerMemory) {
    if (configured.length === 0) throw new Error("a node agent needs the address of at least one server");
    this.#configured = configured;
    this.#connect = connect;
    this.#clock = clock;
    this.#random = random;
    this.#memory = memory;
    this.#known = memory?.learned ?? [];
    // A configured server comes first, because its host name may now stand for another cluster.
    this.#current = this.#pick(configured);
  }

  /** Address of the server in use. */
  get current(): string {
    return this.#current;
  }

  /** Aborts when the pool switches to another server, so that streams from the old server are closed. */
  get moved(): AbortSignal {
    return this.#moved.signal;
  }

  /** Aborts when a server next responds to a heartbeat or registration. */
  get heard(): AbortSignal {
    return this.#heard.signal;
  }

  server(): NodeAgentServer {
    return this.#connection(this.#current);
  }

  /** Calls the server `n` positions after the current one, wrapping around. A failure does not switch servers. */
  async renewLease(request: NodeLeaseRequest, n: number, signal: AbortSignal): Promise<NodeLeaseResponse> {
    const addresses = [...new Set([this.#current, ...this.#addresses()])];
    const server = this.#connection(addresses[n % addresses.length] as string);
    if (server.renewLease === undefined) throw new Error("the connection to the servers does not support leases");
    return server.renewLease(request, signal);
  }

  #connection(address: string): NodeAgentServer {
    const known = this.#connections.get(address);
    if (known !== undefined) return known;
    const made = this.#connect(address);
    this.#connections.set(address, made);
    return made;
  }

  /** Adopts the server list from a server's response. The configured addresses remain as a fallback. */
  learn(addresses: readonly string[]): void {
    if (addresses.length > 0) this.#known = addresses;
    this.#memory?.store(addresses);
    const kept = [this.#current, ...this.#addresses()];
    for (const address of this.#connections.keys()) if (!kept.includes(address)) this.#connections.delete(address);
    this.#heard.abort();
    this.#heard = new AbortController();
  }

  get addresses(): readonly string[] {
    return this.#addresses();
  }

  /** Replaces both the configured and the learned addresses. */
  replace(addresses: readonly string[]): void {
    if (addresses.length === 0) return;
    this.#configured = addresses;
    this.#known = [];
    if (!addresses.includes(this.#current)) this.moveOnFrom(this.#current);
  }

  /** Switches to another server, if there is one. Does nothing if `failed` is no longer the current server. */
  moveOnFrom(failed: string): void {
    if (failed !== this.#current) return;
    const others = this.#addresses().filter((address) => address !== failed);
    if (others.length === 0) return;
    // The other configured servers may be gone as well, while the learned ones ran recently.
    const prefersKnown = this.#known.length > 0 && !this.#known.includes(failed);
    this.#current = this.#pick(prefersKnown ? this.#known : others);
    this.#moved.abort();
    this.#moved = new AbortController();
  }

  /** Calls the current server with a timeout. Any failure, other than the caller's abort, switches servers. */
  async call<T>(signal: AbortSignal, make: (server: NodeAgentServer, signal: AbortSignal) => Promise<T>): Promise<T> {
    const address = this.#current;
    const done = new AbortController();
    const timeout = new AbortController();
    this.#clock.after(CALL_TIMEOUT_MS, done.signal).then(
      () => timeout.abort(new Error(`request to server ${address} timed out after ${CALL_TIMEOUT_MS} ms`)),
      () => {
        // The call finished in time.
      },
    );
    // `done` prevents a leak: Node.js retains a combined signal that has a listener until the signal aborts.
    const either = AbortSignal.any([signal, timeout.signal, done.signal]);
    try {
      return await orAborted(make(this.server(), either), either);
    } catch (error) {
      if (!signal.aborted) this.moveOnFrom(address);
      throw error;
    } finally {
      done.abort();
    }
  }

  #addresses(): readonly string[] {
    return [...new Set([...this.#known, ...this.#configured])];
  }

  #pick(addresses: readonly string[]): string {
    const index = Math.floor(this.#random.fraction() * addresses.length);
    return addresses[index] ?? (addresses[0] as string);
  }
}
