// The options that both kinds of cluster take.
import type { Role } from "../part.ts";
import type { AgentConfig } from "./agent-part.ts";

export interface RegionOptions {
  readonly name: string;
  /** Default 2; always 1 on the embedded log. */
  readonly servers?: number | undefined;
  /** Processes that only schedule. Default 0, and then servers schedule. */
  readonly workers?: number | undefined;
  /** Node agents, which run tasks as processes of this machine. Default 1. */
  readonly clients?: number | undefined;
  /** 1 or 3; 0: no NATS, and a single server keeps the region's log. Default 1, and 0 where there is no nats-server. */
  readonly natsNodes?: 0 | 1 | 3 | undefined;
  /** Of its first server; each further one has 10 more. Default 0: any that is free. */
  readonly httpPort?: number | undefined;
}

export interface ClusterOptions extends Omit<RegionOptions, "name" | "httpPort"> {
  /** Default `us`, `eu`, `ap`. */
  readonly regions?: readonly (string | RegionOptions)[] | undefined;
  /** Enables and bootstraps access control. `cluster.token` is a management token for all regions. */
  readonly acl?: boolean | undefined;
  /** A new or empty folder for data and logs, which are removed at the end. Default: a temporary folder. */
  readonly folder?: string | undefined;
  /** Logs are copied to a new subfolder of this one at the end; `false`: nowhere. Default `~/.cache/steppe/logs`. */
  readonly logFolder?: string | false | undefined;
  /** Address of the controls, for the agents' web page. */
  readonly controls?: string | undefined;
  /** Further options of a part's configuration file, such as `{ server: { heartbeat_grace: "3s" } }`. */
  readonly config?: ((part: PartName) => AgentConfig) | undefined;
  /** Further environment of a part's process. */
  readonly env?: ((part: PartName) => NodeJS.ProcessEnv) | undefined;
  /** Cancels the start. */
  readonly signal?: AbortSignal | undefined;
  /** Called with a line for each step of the start. */
  readonly onProgress?: ((line: string) => void) | undefined;
}

export interface RestoreOptions
  extends Pick<ClusterOptions, "logFolder" | "controls" | "config" | "env" | "signal" | "onProgress"> {
  /** Takes over the parts as they are, running or not. By default all parts are started again. */
  readonly adopt?: boolean | undefined;
}

export interface PartName {
  /** `eu/server-1`. */
  readonly id: string;
  readonly role: Role;
}

export const DEFAULT_REGIONS: readonly string[] = ["us", "eu", "ap"];

const COUNTS = ["servers", "workers", "clients", "natsNodes"] as const;
const REGION_KEYS = ["name", ...COUNTS, "httpPort"];
const KEYS = ["regions", ...COUNTS, "acl", "folder", "logFolder", "controls", "config", "env", "signal", "onProgress"];

/** Throws for a value that cannot work. Returns a warning for each unknown option. */
export function checkOptions(options: ClusterOptions, extraKeys: readonly string[] = []): string[] {
  checkCounts(options);
  if (!["boolean", "undefined"].includes(typeof options.acl)) {
    throw new Error("acl must be true or false: set other ACL options with config");
  }
  if (!Array.isArray(options.regions ?? [])) throw new Error('regions must be a list, such as ["us", "eu"]');
  return [...unknownKeys(options, [...KEYS, ...extraKeys], "the cluster"), ...checkRegions(options.regions ?? [])];
}

/** The same for regions that join those named in `existing`. */
export function checkRegions(regions: readonly (string | RegionOptions)[], existing: readonly string[] = []): string[] {
  const names = new Set(existing);
  return regions.flatMap((it) => {
    const region = typeof it === "string" ? { name: it } : it;
    const { name } = region;
    if (typeof name !== "string" || !/^[^/*]+$/.test(name)) {
      throw new Error(`a region name must be a non-empty string without "/" or "*", got ${JSON.stringify(name)}`);
    }
    if (names.has(name)) throw new Error(`two regions are named ${name}`);
    names.add(name);
    checkCounts(region);
    return unknownKeys(region, REGION_KEYS, `region ${name}`);
  });
}

function checkCounts(options: Partial<RegionOptions>): void {
  for (const key of [...COUNTS, "httpPort"] as const) {
    const value = options[key] ?? 0;
    if (!Number.isInteger(value) || value < 0) {
      throw new Error(`${key} must be a whole number of 0 or more, got ${JSON.stringify(value)}`);
    }
  }
  const { natsNodes = 1 } = options;
  if (![0, 1, 3].includes(natsNodes)) throw new Error(`natsNodes must be 0, 1 or 3, got ${natsNodes}`);
}

function unknownKeys(options: object, known: readonly string[], owner: string): string[] {
  return Object.entries(options)
    .filter(([key, value]) => value !== undefined && !known.includes(key))
    .map(
      ([key]) => `Unknown option ${JSON.stringify(key)} of ${owner} is ignored. Valid options: ${known.join(", ")}.`,
    );
}
