// Resolves the host names of servers. Node runs two lookups at a time and cannot cancel one, and the names of a lost
// region may each take 10 s to fail. With a lookup for every attempt to connect, the lookups of healthy servers would
// starve.
//
// 1. A name has at most one lookup in flight.
// 2. Names whose last lookup timed out are resolved one at a time, which leaves one of Node's two lookup slots to the
//    other names.
// 3. While a lookup is slow, the addresses from the previous lookup are used.
import { lookup } from "node:dns/promises";
import { type ChannelOptions, experimental, Metadata, status } from "@grpc/grpc-js";
import { createMutex } from "@steppe/concurrency";
import { type BoundedCache, boundedCache, type Clock } from "@steppe/model";
import { splitAddress } from "./address.ts";

/**
 * How long to wait for a lookup before using the previous addresses. Leaves most of the connect timeout for handshakes.
 */
const SLOW_MS = 250;

/** The cache holds about 2,000 host names. */
const NAMES_BYTES_MAX = 2 ** 20;
const NAME_BYTES = 400;

type LookUp = (host: string) => Promise<readonly string[]>;

interface Name {
  pending?: Promise<readonly string[]> | undefined;
  addresses?: readonly string[] | undefined;
  isUnanswered?: boolean;
}

export class HostLookups {
  readonly #clock: Clock;
  readonly #lookUp: LookUp;
  readonly #names: BoundedCache<Name> = boundedCache(NAMES_BYTES_MAX, () => NAME_BYTES);
  readonly #inOrder = createMutex();

  constructor(clock: Clock, lookUp: LookUp = systemLookUp) {
    this.#clock = clock;
    this.#lookUp = lookUp;
  }

  async addressesOf(host: string): Promise<readonly string[]> {
    const name = this.#names.get(host) ?? {};
    this.#names.set(host, name);
    name.pending ??= name.isUnanswered ? this.#inOrder(() => this.#refresh(host, name)) : this.#refresh(host, name);
    const { pending, addresses } = name;
    if (addresses === undefined) return await pending;
    return await Promise.race([pending, this.#clock.after(SLOW_MS).then(() => addresses)]);
  }

  async #refresh(host: string, name: Name): Promise<readonly string[]> {
    try {
      name.addresses = await this.#lookUp(host);
      name.isUnanswered = false;
      return name.addresses;
    } catch (error) {
      name.addresses = undefined;
      name.isUnanswered = (error as NodeJS.ErrnoException).code === "EAI_AGAIN";
      throw error;
    } finally {
      name.pending = undefined;
    }
  }
}

async function systemLookUp(host: string): Promise<string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

const SCHEME = "steppe";
const LOOKUPS_OPTION = "steppe.host_lookups";

/** The target and options of a grpc-js client that resolves `host:port` through `lookups`. */
export function resolvedBy(lookups: HostLookups, address: string): [target: string, options: ChannelOptions] {
  return [`${SCHEME}:${address}`, { [LOOKUPS_OPTION]: lookups }];
}

/** Resolves only once, because each grpc-js client is discarded with its connection. */
class Resolver implements experimental.Resolver {
  readonly #address: string;
  readonly #lookups: HostLookups;
  readonly #listener: experimental.ResolverListener;
  #state: "new" | "started" | "destroyed" = "new";

  constructor({ path }: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
    this.#address = path;
    this.#lookups = options[LOOKUPS_OPTION];
    this.#listener = listener;
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    if (this.#state !== "new") return;
    this.#state = "started";
    const { host, port } = splitAddress(this.#address);
    const report = (result: experimental.StatusOr<experimental.Endpoint[]>) => {
      if (this.#state !== "destroyed") this.#listener(result, {}, null, "");
    };
    this.#lookups.addressesOf(host).then(
      (found) => report({ ok: true, value: found.map((ip) => ({ addresses: [{ host: ip, port }] })) }),
      ({ message: details }: Error) =>
        report({ ok: false, error: { code: status.UNAVAILABLE, details, metadata: new Metadata() } }),
    );
  }

  destroy(): void {
    this.#state = "destroyed";
  }
}

experimental.registerResolver(SCHEME, Resolver);
