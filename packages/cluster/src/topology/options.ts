// The options that `Cluster` and `ContainerCluster` share.

import { networkInterfaces } from "node:os";
import { didYouMean } from "@steppe/model/did-you-mean";
import { parseLatency } from "../network/latency.ts";
import type { Role } from "../process.ts";
import type { AgentFile } from "./agent-file.ts";

/**
 * An agent's options, with the names and structure of a JSON configuration file. `docs/reference/configuration.md` lists
 * them.
 */
export type AgentOptions = AgentFile;

/** Stands in for `AgentOptions` where the compiler should check neither names nor values. */
export interface AgentConfig {
  readonly [option: string]: unknown;
}

/** One region. Counts that it omits are taken from the cluster's options. */
export interface RegionOptions {
  readonly name: string;
  /** The number of servers. Default: 2. Always 1 on the embedded log. */
  readonly servers?: number | undefined;
  /** The number of scheduler worker processes. With 0, the servers schedule. Default: 0. */
  readonly workers?: number | undefined;
  /** The number of node agents. Default: 1. */
  readonly clients?: number | undefined;
  /**
   * The number of NATS nodes. With 0, the region has one server on its embedded log. Default: 1, or 0 if no nats-server
   * is available.
   */
  readonly natsNodes?: 0 | 1 | 3 | undefined;
  /** The HTTP port of its first server; each further server adds 10. Default: 0, which picks free ports. */
  readonly httpPort?: number | undefined;
  /**
   * The same for gRPC, in a `Cluster` without `network`. A port that is in use is replaced with a free one, with a
   * warning.
   */
  readonly rpcPort?: number | undefined;
}

/**
 * Options of `Cluster.start`. `servers`, `workers`, `clients` and `natsNodes` are as in `RegionOptions`, and apply to
 * every region.
 */
export interface ClusterOptions extends Omit<RegionOptions, "name" | "httpPort" | "rpcPort"> {
  /** Names, or objects with options for one region. Default: `us`, `eu`, `ap`. */
  readonly regions?: readonly (string | RegionOptions)[] | undefined;
  /**
   * Enables and bootstraps access control. `cluster.token` is then a management token for all regions. Default: false.
   */
  readonly acl?: boolean | undefined;
  /**
   * The network interface whose address tasks get: its name, or one of its IPv4 addresses. Only for `Cluster`. Default:
   * `127.0.0.1`, or the interface of the default route if `config` makes the agent listen on more than loopback.
   */
  readonly networkInterface?: string | undefined;
  /**
   * Enables `partition` and `degrade` in a `Cluster`, by giving each process its own network namespace. Requires Linux.
   * A `ContainerCluster` always supports them, and with this option starts its network emulator right away. Default:
   * false.
   */
  readonly network?: boolean | undefined;
  /**
   * Permanent one-way latencies between regions, for all packets: `"40ms"` between all regions,
   * `"us:eu=40ms,us:ap=80ms"` for pairs, or both. Implies `network`.
   */
  readonly latency?: string | undefined;
  /**
   * Enables `power-loss`, by keeping all data on disks that know what was synced. Requires FUSE. In a `Cluster`, it
   * implies `network`. Default: false.
   */
  readonly lossyDisks?: boolean | undefined;
  /** The log level of servers, workers and node agents, unless `config` sets one. Default: `info`. */
  readonly logLevel?: "trace" | "debug" | "info" | "warn" | "error" | undefined;
  /** A new or empty directory for data and logs, which `close()` deletes. Default: a temporary directory. */
  readonly folder?: string | undefined;
  /**
   * `close()` copies the logs to a new subdirectory of this directory; `false` disables the copy. Default:
   * `~/.cache/steppe/logs`.
   */
  readonly logFolder?: string | false | undefined;
  /** The URL of a control API like that of `steppe cluster up`, through which the agents' web UI injects faults. */
  readonly controls?: string | undefined;
  /**
   * Returns additional configuration for a server, worker or node agent, such as
   * `{ server: { heartbeat_grace: "3s" } }`. Declare the return type `AgentOptions`, and the compiler also finds a
   * misspelled name beside a correct one.
   */
  // A type parameter could find those too, but then a function that uses the cluster being started would not compile.
  readonly config?: ((process: ProcessName) => AgentOptions) | undefined;
  /** Returns additional environment variables for a server, worker or node agent. */
  readonly env?: ((process: ProcessName) => NodeJS.ProcessEnv) | undefined;
  /** Cancels the start. */
  readonly signal?: AbortSignal | undefined;
  /** Called with a line for each step of the start. */
  readonly onProgress?: ((line: string) => void) | undefined;
}

/** Options of `Cluster.restore` and `ContainerCluster.restore`. */
export interface RestoreOptions
  extends Pick<ClusterOptions, "logFolder" | "controls" | "config" | "env" | "signal" | "onProgress"> {
  /**
   * Takes over the saved cluster's processes in their current state, running or not. By default, all processes are
   * restarted.
   */
  readonly adopt?: boolean | undefined;
}

/** Identifies the process for which `config` or `env` is called. */
export interface ProcessName {
  /** Such as `eu/server-1`. */
  readonly id: string;
  readonly role: Role;
}

export const DEFAULT_REGIONS: readonly string[] = ["us", "eu", "ap"];

const COUNTS = ["servers", "workers", "clients", "natsNodes"] as const;
const REGION_KEYS = ["name", ...COUNTS, "httpPort", "rpcPort"];
const HOOKS = ["config", "env", "signal", "onProgress"];
const NETWORK_KEYS = ["networkInterface", "network", "latency"];
const LOG_KEYS = ["logLevel", "logFolder"];
const KEYS = ["regions", ...COUNTS, "acl", "lossyDisks", ...NETWORK_KEYS, "folder", ...LOG_KEYS, "controls", ...HOOKS];

/** Throws for an unknown option, or a value that cannot work. */
export function checkOptions(options: ClusterOptions, extraKeys: readonly string[] = []): void {
  rejectUnknownKeys(options, [...KEYS, ...extraKeys], "the cluster");
  checkCounts(options);
  if (!["boolean", "undefined"].includes(typeof options.acl)) {
    throw new Error("acl must be true or false: set other ACL options with config");
  }
  if (typeof (options.lossyDisks ?? false) !== "boolean") throw new Error("lossyDisks must be true or false");
  checkLogLevel(options.logLevel);
  if (options.networkInterface !== undefined) checkNetworkInterface(options.networkInterface);
  if (!Array.isArray(options.regions ?? [])) throw new Error('regions must be a list, such as ["us", "eu"]');
  checkRegions(options.regions ?? []);
  checkNetwork(options);
}

/** Accepts the options of the start too, so that one object can serve both. */
export function checkRestoreOptions(options: RestoreOptions, extraKeys: readonly string[] = []): void {
  rejectUnknownKeys(options, ["adopt", ...KEYS, ...extraKeys], "the cluster");
}

export function checkLogLevel(level: string | undefined): asserts level is ClusterOptions["logLevel"] {
  if (level === undefined || ["trace", "debug", "info", "warn", "error"].includes(level)) return;
  throw new Error(`the log level must be trace, debug, info, warn or error, got ${JSON.stringify(level)}`);
}

/** Whether the cluster needs its own network, which the `latency` option implies. */
export function wantsNetwork({ network, latency }: Pick<ClusterOptions, "network" | "latency">): boolean {
  return Boolean(network) || latency !== undefined;
}

/** Throws if `network` or `latency` is invalid, or if `networkInterface` conflicts with another option. */
export function checkNetwork(options: ClusterOptions): void {
  const { network, latency, lossyDisks, networkInterface, regions = DEFAULT_REGIONS } = options;
  if (typeof (network ?? false) !== "boolean") throw new Error("network must be true or false");
  if (latency !== undefined)
    parseLatency(
      latency,
      regions.map((it) => (typeof it === "string" ? it : it.name)),
    );
  if (networkInterface !== undefined && (wantsNetwork(options) || lossyDisks)) {
    throw new Error(
      "a network interface cannot be chosen with network, latency or lossy disks, where each node has its own address",
    );
  }
}

/** Throws if a region is invalid, or its name is repeated or in `existing`. */
export function checkRegions(regions: readonly (string | RegionOptions)[], existing: readonly string[] = []): void {
  const names = new Set(existing);
  for (const it of regions) {
    const region = typeof it === "string" ? { name: it } : it;
    const { name } = region;
    if (typeof name !== "string" || !/^[^/*]+$/.test(name)) {
      throw new Error(`a region name must be a non-empty string without "/" or "*", got ${JSON.stringify(name)}`);
    }
    if (names.has(name)) throw new Error(`two regions are named ${name}`);
    names.add(name);
    checkCounts(region);
    rejectUnknownKeys(region, REGION_KEYS, `region ${name}`);
  }
}

/** Throws unless `wanted` is an IPv4 address of this machine, or names an interface that has one. */
export function checkNetworkInterface(wanted: string): void {
  const all = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.filter(({ family }) => family === "IPv4").map(({ address }) => ({ name, address })),
  );
  if (all.some(({ name, address }) => wanted === name || wanted === address)) return;
  const choices = all.map(({ name, address }) => `${name} (${address})`).join(", ");
  throw new Error(
    `this machine has no network interface ${JSON.stringify(wanted)} with an IPv4 address: choose from ${choices}`,
  );
}

function checkCounts(options: Partial<RegionOptions>): void {
  for (const key of [...COUNTS, "httpPort", "rpcPort"] as const) {
    const value = options[key] ?? 0;
    if (!Number.isInteger(value) || value < 0) {
      throw new Error(`${key} must be a whole number of 0 or more, got ${JSON.stringify(value)}`);
    }
  }
  const { natsNodes = 1 } = options;
  if (![0, 1, 3].includes(natsNodes)) throw new Error(`natsNodes must be 0, 1 or 3, got ${natsNodes}`);
}

function rejectUnknownKeys(options: object, known: readonly string[], owner: string): void {
  const [key] = Object.entries(options).find(([name, value]) => value !== undefined && !known.includes(name)) ?? [];
  if (key === undefined) return;
  const hint = didYouMean(key, known) || ".";
  throw new Error(`unknown option ${JSON.stringify(key)} of ${owner}${hint} Valid options: ${known.join(", ")}.`);
}
