// The last known gRPC addresses of other regions' servers. With them, regions find each other after a restart or a long
// outage, even if every join address is gone.
import { joinAddress } from "@steppe/model";
import { ALIVE, type Directory, departureOf } from "@steppe/rpc";

export interface StoredServers {
  /** The configured join addresses at the time. */
  readonly join: readonly string[];
  readonly regions: readonly (readonly [region: string, addresses: readonly string[]])[];
}

export class RemoteServers {
  readonly #directory: Directory;
  readonly #join: readonly string[];
  #regions: Map<string, readonly string[]> = new Map();

  constructor(directory: Directory, join: readonly string[]) {
    this.#directory = directory;
    this.#join = join;
  }

  /** By region. A region that an operator has removed is left out. */
  get addresses(): StoredServers["regions"] {
    return [...this.#regions].filter(([region]) => this.#directory.knows(region));
  }

  /** An operator who adds a join address may mean other regions, so that discards what is stored. */
  load(stored: StoredServers | undefined): void {
    if (stored && this.#join.every((it) => stored.join.includes(it))) this.#regions = new Map(stored.regions);
  }

  /** Takes the servers of each region that has a live one, and returns what to store. */
  update(nowMs: number): StoredServers {
    const [self, ...others] = this.#directory.members(nowMs);
    const remote = others.filter((it) => it.Region !== self?.Region && departureOf(it) === undefined);
    this.#regions = new Map(this.addresses);
    for (const [region, servers] of Map.groupBy(remote, ({ Region }) => Region)) {
      const addresses = servers.map(({ Address, GrpcPort }) => joinAddress(Address, GrpcPort));
      if (servers.some(({ Status }) => Status === ALIVE)) this.#regions.set(region, addresses);
    }
    return { join: this.#join, regions: this.addresses };
  }
}

export function isStoredServers(value: unknown): value is StoredServers {
  const { join, regions } = (value ?? {}) as { join?: unknown; regions?: unknown };
  const isStrings = (list: unknown) => Array.isArray(list) && list.every((it) => typeof it === "string");
  const isRegion = (it: unknown) => Array.isArray(it) && typeof it[0] === "string" && isStrings(it[1]);
  return isStrings(join) && Array.isArray(regions) && regions.every(isRegion);
}
