import { own, setOwn } from "@steppe/model";
import type { FileOptions } from "./options.ts";
import type { Origin, Settings } from "./settings.ts";

/**
 * Command-line flags, which override the files. The exception is `join` and `servers`, which are appended to the files'
 * lists.
 */
export interface ConfigOverrides {
  readonly dev?: boolean;
  readonly region?: string;
  readonly datacenter?: string;
  readonly name?: string;
  readonly bind?: string;
  readonly insecure?: boolean;
  readonly dataDir?: string;
  readonly ports?: { readonly http?: number; readonly rpc?: number };
  readonly logLevel?: string;
  readonly logJson?: boolean;
  readonly server?: boolean;
  readonly client?: boolean;
  readonly worker?: boolean;
  /** For a server: the addresses of servers to join, in any region. */
  readonly join?: readonly string[];
  /** For a client: the addresses of its region's servers. */
  readonly servers?: readonly string[];
  readonly nodeClass?: string;
  readonly natsServers?: readonly string[];
  /** Any other flags, each with the path of the option that it sets. */
  readonly others?: readonly OverrideRow[];
}

type Path = readonly [option: string, member?: string];
export type OverrideRow = readonly [flag: string, path: Path, value: unknown];

function rows(overrides: ConfigOverrides): readonly OverrideRow[] {
  return [
    ["-region", ["region"], overrides.region],
    ["-dc", ["datacenter"], overrides.datacenter],
    ["-node", ["name"], overrides.name],
    ["-bind", ["bind_addr"], overrides.bind],
    ["-insecure", ["insecure"], overrides.insecure],
    ["-data-dir", ["data_dir"], overrides.dataDir],
    ["-log-level", ["log_level"], overrides.logLevel],
    ["-log-json", ["log_json"], overrides.logJson],
    ["-http-port", ["ports", "http"], overrides.ports?.http],
    ["-rpc-port", ["ports", "rpc"], overrides.ports?.rpc],
    ["-server", ["server", "enabled"], overrides.server],
    ["-join", ["server", "join"], overrides.join],
    ["-client", ["client", "enabled"], overrides.client],
    ["-servers", ["client", "servers"], overrides.servers],
    ["-node-class", ["client", "node_class"], overrides.nodeClass],
    ["-worker", ["worker", "enabled"], overrides.worker],
    ["-nats", ["nats", "servers"], overrides.natsServers],
    ...(overrides.others ?? []),
  ];
}

/** Converts the flags to settings, which are merged after the files. */
export function settingsOfOverrides(overrides: ConfigOverrides): Settings {
  const options: Record<string, unknown> = {};
  const origins = new Map<string, Origin>();
  for (const [flag, [option, member], value] of rows(overrides)) {
    if (value === undefined) continue;
    setOwn(
      options,
      option,
      member === undefined ? value : { ...(own(options, option) as object | undefined), [member]: value },
    );
    origins.set(member === undefined ? option : `${option}.${member}`, { flag });
  }
  return { options: options as FileOptions, origins, warnings: [] };
}
