/**
 * Which addresses this server's NATS node keeps routes to.
 *
 * 1. A join address becomes a route once a server of this region was seen there. Host names are resolved here, each to
 *    all its addresses, since NATS checks a certificate against a route's host name.
 * 2. Servers announce their own and their peers' addresses, and these become routes too: NATS itself stops dialling a
 *    node that it only learned of from other nodes. The routes are stored on disk, so a region can restart even if the
 *    one server in everyone's join list is gone.
 * 3. An address that is in no join list is forgotten once all expected servers are live at other addresses.
 * 4. A route sends its password to whoever answers, and takes that side for a server. So a server that listens on
 *    loopback without TLS has routes only on loopback.
 */
import { lookup } from "node:dns/promises";
import { replaceFile } from "@steppe/log";
import { type Clock, type Files, isLoopback, joinAddress } from "@steppe/model";
import { splitAddress } from "@steppe/rpc";
import type { Sighting } from "./probe.ts";

/** A server counts as live for this long after an announcement. Servers announce themselves once a second. */
const HEARD_MS = 3000;
const FORMAT = 1;
const OFF_LOOPBACK: Sighting = {
  kind: "stranger",
  why: "is not on loopback, where this server listens: set bind_addr, with acl.enabled and tls.rpc",
};

export interface PeersDeps {
  readonly files: Files;
  readonly path: string;
  readonly clock: Clock;
  /** `ip:port` of this server. */
  readonly self: string;
  readonly expected: number;
  readonly staysOnLoopback: boolean;
  probe(address: string): Promise<Sighting>;
}

export class Peers {
  readonly #deps: PeersDeps;
  readonly #heard: Map<string, { readonly address: string; readonly atMs: number }> = new Map();
  /** The addresses that this NATS node connects to (its routes), each with the certificate last seen there. */
  #routes: Map<string, string> = new Map();
  #stored: string = fileText(this.#routes);

  constructor(deps: PeersDeps) {
    this.#deps = deps;
  }

  async load(): Promise<void> {
    const { files, path } = this.#deps;
    if ((await files.size(path)) === undefined) return;
    this.#stored = new TextDecoder().decode(await files.read(path));
    try {
      const { format, routes } = JSON.parse(this.#stored) as { format: number; routes: Record<string, string> };
      if (format !== FORMAT) throw new Error(`it has format ${format}, and this version reads ${FORMAT}`);
      this.#routes = new Map(Object.entries(routes).filter(([address]) => this.#mayRoute(address)));
    } catch (cause) {
      const remedy = "Delete the file; this server will then find the others through retry_join";
      throw new Error(`cannot read ${path}: ${(cause as Error).message}. ${remedy}`, { cause });
    }
  }

  get addresses(): string[] {
    return [...this.#routes.keys()];
  }

  get certificates(): string[] {
    return [...new Set(this.#routes.values())];
  }

  hear(name: string, address: string): void {
    this.#heard.set(name, { address, atMs: this.#deps.clock.monotonicMs() });
  }

  /** Called when a server announces that it is stopping. */
  forget(name: string): void {
    this.#heard.delete(name);
  }

  /** Maps node name to address for the servers that are in the cluster now, including this one. */
  live(): Map<string, string> {
    const sinceMs = this.#deps.clock.monotonicMs() - HEARD_MS;
    for (const [name, { atMs }] of this.#heard) if (atMs < sinceMs) this.#heard.delete(name);
    return new Map([...this.#heard].map(([name, { address }]) => [name, address]));
  }

  /** Whether all expected servers are live, and this NATS node has a stored route to each. */
  get isComplete(): boolean {
    return this.live().size >= this.#deps.expected && this.unrouted([]) === undefined;
  }

  /** Finds an address, among the live servers and `others`, that is not connected or has no stored route. */
  unrouted(others: readonly string[]): string | undefined {
    const live = [...this.live().values()];
    return [...live, ...others].find((it) => it !== this.#deps.self && !(live.includes(it) && this.#routes.has(it)));
  }

  /**
   * Probes each candidate address, unless a live server is there and a route to it is stored. Then updates the stored
   * routes from the results.
   */
  async survey(join: readonly string[]): Promise<{ seen: Map<string, Sighting>; changed: boolean }> {
    const { self, expected, probe, files, path } = this.#deps;
    const listed = (await Promise.all(join.map(resolve))).flat();
    const live = [...this.live().values()];
    const wanted = new Set([...listed, ...live, ...(live.length < expected ? this.addresses : [])]);
    wanted.delete(self);
    const unsure = [...wanted].filter((address) => !live.includes(address) || !this.#routes.has(address));
    const look = async (address: string) =>
      [address, this.#mayRoute(address) ? await probe(address) : OFF_LOOPBACK] as const;
    const seen = new Map(await Promise.all(unsure.map(look)));
    const routes = new Map([...this.#routes].filter(([address]) => wanted.has(address)));
    for (const [address, sighting] of seen) {
      if (sighting.kind === "peer") routes.set(address, sighting.certificate);
      else if (sighting.kind === "stranger") routes.delete(address);
    }
    this.#routes = routes;
    const text = fileText(routes);
    const changed = text !== this.#stored;
    if (changed) await replaceFile(files, path, new TextEncoder().encode(text));
    this.#stored = text;
    return { seen, changed };
  }

  #mayRoute(address: string): boolean {
    const { host } = splitAddress(address);
    return !this.#deps.staysOnLoopback || isLoopback(host);
  }
}

function fileText(routes: ReadonlyMap<string, string>): string {
  return JSON.stringify({ format: FORMAT, routes: Object.fromEntries(routes) });
}

/** Resolves a host name to all its addresses. An unresolvable name is kept, so that the probe reports the error. */
async function resolve(address: string): Promise<string[]> {
  const { host, port } = splitAddress(address);
  const found = await lookup(host, { all: true }).catch(() => [{ address: host }]);
  return found.map((it) => joinAddress(it.address, port));
}
