import { chooseDrivers } from "@steppe/node-agent";
import type { AclConfig } from "@steppe/server";
import { advertisedHost, type InterfaceAddress } from "./addresses.ts";
import { Checks } from "./checks.ts";
import { compileClient } from "./compile-client.ts";
import { compileFederation } from "./compile-federation.ts";
import { compileHttp } from "./compile-http.ts";
import { compileKeyring } from "./compile-keyring.ts";
import { compileManagedNats, warnOfGossipOptions } from "./compile-managed-nats.ts";
import { compileNats } from "./compile-nats.ts";
import { compileConsul, compileVault, compileVaultIdentity } from "./compile-neighbours.ts";
import { compileAutopilot, compileServer } from "./compile-server.ts";
import type { AgentConfig, LogLevel, TlsConfig } from "./config.ts";
import { DEFAULTS, DEV_DEFAULTS } from "./defaults.ts";
import { checkExposure, defaultBindAddress } from "./exposure.ts";
import { warnOfGossipPorts } from "./join.ts";
import type { FileOptions } from "./options.ts";
import type { Settings } from "./settings.ts";

/** The facts about the machine from which defaults are derived. */
export interface Machine {
  readonly hostname: string;
  readonly interfaces: readonly InterfaceAddress[];
}

export interface CompiledConfig {
  readonly config: AgentConfig;
  /** One line for each warning, such as an ignored option with its file and line. */
  readonly warnings: readonly string[];
}

/**
 * Fills in the defaults, and validates each value and their combinations.
 * @throws SteppeError `invalid` with the location of the invalid value
 */
export function compileConfig(settings: Settings, dev: boolean, machine: Machine): CompiledConfig {
  const { options } = settings;
  const checks = new Checks(settings);
  const base = dev ? { ...DEFAULTS, ...DEV_DEFAULTS } : DEFAULTS;
  const dataDir = options.data_dir === undefined ? "" : checks.absolute("data_dir", options.data_dir);
  const name = checks.label("name", options.name ?? machine.hostname);
  const region = checks.name("region", options.region ?? base.region);
  const addresses = listeners(options, defaultBindAddress(options, dev), checks, machine);
  const clientOptions = { ...(dev ? DEV_DEFAULTS.clientOptions : {}), ...options.client?.options };
  const drivers = chooseDrivers(pluginBlocks(options), clientOptions, dev, checks.refuse.bind(checks));
  // `-dev` enables both server and client even if a file disables them, as in Nomad, where `false` means unset.
  const server = compileServer(options.server ?? {}, dev || (options.server?.enabled ?? false), checks);
  const config: AgentConfig = {
    dev,
    configFiles: [],
    insecure: options.insecure ?? false,
    joined: options.joined ?? false,
    name,
    region,
    datacenter: checks.label("datacenter", options.datacenter ?? base.datacenter),
    dataDir,
    ...addresses,
    logLevel: options.log_level === undefined ? base.logLevel : logLevel(options.log_level, checks),
    publishesAllocationMetrics: options.telemetry?.publish_allocation_metrics ?? dev,
    logJson: options.log_json ?? false,
    http: compileHttp(options, base.httpConnsPerClientMax, [name, addresses.advertise.http.host], checks),
    enableDebug: options.enable_debug ?? base.enableDebug,
    leavesOn: [
      ...(options.leave_on_interrupt ? (["SIGINT"] as const) : []),
      ...(options.leave_on_terminate ? (["SIGTERM"] as const) : []),
    ],
    server,
    autopilot: compileAutopilot(options.autopilot, checks),
    client: compileClient(
      options.client ?? {},
      {
        enabled: dev || (options.client?.enabled ?? false),
        dev,
        bindAddr: addresses.bindAddr,
        dataDir,
        options: clientOptions,
        drivers,
      },
      checks,
    ),
    worker: compileWorker(options, checks),
    acl: compileAcl(options, region, checks),
    keyring: compileKeyring(options, checks),
    federation: compileFederation(options, checks),
    tls: compileTls(options.tls, checks),
    nats: compileNats(options.nats, checks),
    managedNats: compileManagedNats(options, { ...addresses, server }, machine.interfaces, checks),
    consul: compileConsul(options, checks),
    vault: compileVault(options, checks),
    vaultIdentity: compileVaultIdentity(options),
  };
  checkTogether(config, checks);
  checkExposure(config, options, checks);
  const joined = [...(config.managedNats ? [] : server.join), ...config.client.servers];
  const ofGossip = config.managedNats ? [] : warnOfGossipOptions(options);
  const others = [...ofGossip, ...warnOfGossipPorts(joined)];
  if (config.client.drainOnShutdown !== undefined && config.leavesOn.length === 0) others.push(NEVER_DRAINS);
  return { config, warnings: [...settings.warnings, ...others] };
}

const NEVER_DRAINS = "as in Nomad, client.drain_on_shutdown needs leave_on_terminate or leave_on_interrupt";

function compileWorker({ worker = {} }: FileOptions, checks: Checks): AgentConfig["worker"] {
  const { enabled = false, http_port: port } = worker;
  return { enabled, httpPort: port === undefined ? undefined : checks.between("worker.http_port", port, 0, 65_535) };
}

function pluginBlocks({ plugin = {} }: FileOptions): Readonly<Record<string, Readonly<Record<string, unknown>>>> {
  return Object.fromEntries(Object.entries(plugin).map(([name, { config = {} }]) => [name, config]));
}

type Listeners = Pick<AgentConfig, "bindAddr" | "ports" | "addresses" | "moreHttpAddresses" | "advertise">;

function listeners(options: FileOptions, defaultBind: string, checks: Checks, machine: Machine): Listeners {
  const bindAddr = checks.host("bind_addr", options.bind_addr ?? defaultBind);
  const [firstHttp, ...moreHttp] = checks
    .rendered("addresses.http", options.addresses?.http ?? bindAddr)
    .trim()
    .split(/\s+/);
  const listener = (name: "http" | "rpc", defaultPort: number, host = bindAddr) => {
    const port = checks.between(`ports.${name}`, options.ports?.[name] ?? defaultPort, 0, 65_535);
    const address = checks.host(`addresses.${name}`, host);
    const given = options.advertise?.[name] ?? advertisedHost(address, machine.interfaces);
    return { port, address, advertise: checks.endpoint(`advertise.${name}`, given, port) };
  };
  const http = listener("http", DEFAULTS.httpPort, firstHttp);
  const rpc = listener("rpc", DEFAULTS.rpcPort, options.addresses?.rpc);
  if (http.port === rpc.port && http.port !== 0 && http.address === rpc.address) {
    checks.refuse("ports.rpc", `must differ from ports.http (${http.port})`);
  }
  return {
    bindAddr,
    ports: { http: http.port, rpc: rpc.port },
    addresses: { http: http.address, rpc: rpc.address },
    moreHttpAddresses: [...new Set(moreHttp.map((it) => checks.host("addresses.http", it)))].filter(
      (it) => it !== http.address,
    ),
    advertise: { http: http.advertise, rpc: rpc.advertise },
  };
}

function logLevel(text: string, checks: Checks): LogLevel {
  const level = text.toLowerCase();
  if (level === "err") return "error";
  if (level === "off") return "silent";
  return checks.oneOf("log_level", level, ["trace", "debug", "info", "warn", "error", "silent"]);
}

function checkTogether({ dev, dataDir, server, client, worker, nats, consul }: AgentConfig, checks: Checks): void {
  if (!server.enabled && !client.enabled && !worker.enabled) {
    checks.refuse(
      "server.enabled",
      "or client.enabled or worker.enabled must be true (or -dev given): there is nothing to run",
    );
  }
  if (worker.enabled && server.enabled) {
    checks.refuse(
      "worker.enabled",
      "cannot be combined with server.enabled; to run workers inside a server, set server.num_schedulers",
    );
  }
  if (worker.enabled && nats === undefined) {
    checks.refuse("worker.enabled", "needs a nats block: only one process can open the embedded log");
  }
  if (client.enabled && !server.enabled && client.servers.length === 0) {
    const why =
      consul === undefined
        ? ", unless this agent is also a server"
        : ": Steppe does not discover servers through Consul";
    checks.refuse("client.servers", `must list at least one server${why}`);
  }
  if (!dev && dataDir === "" && (server.enabled || client.enabled)) {
    checks.refuse("data_dir", "must be set (in a file or by -data-dir)");
  }
}

function compileAcl({ acl = {}, server = {} }: FileOptions, region: string, checks: Checks): AclConfig {
  const base = DEFAULTS.acl;
  const tokenMinTtlMs = checks.durationMs(
    "acl.token_min_expiration_ttl",
    acl.token_min_expiration_ttl ?? base.tokenMinTtlMs,
    1,
  );
  return {
    enabled: acl.enabled ?? false,
    authoritativeRegion: checks.name("server.authoritative_region", server.authoritative_region ?? region),
    replicationToken: acl.replication_token ?? "",
    bootstrapSecret: acl.bootstrap_secret,
    tokenMinTtlMs,
    tokenMaxTtlMs: checks.durationMs(
      "acl.token_max_expiration_ttl",
      acl.token_max_expiration_ttl ?? Math.max(base.tokenMaxTtlMs, tokenMinTtlMs),
      tokenMinTtlMs,
    ),
    tokenGcMs: checks.durationMs("server.acl_token_gc_threshold", server.acl_token_gc_threshold ?? base.tokenGcMs, 0),
  };
}

type TlsFileOptions = NonNullable<FileOptions["tls"]>;

/** TLS versions by their names in Nomad. TLS 1.0 and 1.1 are insecure and not supported. */
const VERSIONS = { tls12: "TLSv1.2", tls13: "TLSv1.3" } as const;

/** Returns undefined if neither HTTP nor gRPC uses TLS. */
function compileTls(options: TlsFileOptions | undefined, checks: Checks): TlsConfig | undefined {
  const { http = false, rpc = false, verify_https_client: verifyHttpsClient = false } = options ?? {};
  if (verifyHttpsClient && !http) checks.refuse("tls.verify_https_client", "needs tls.http = true");
  if (options === undefined || (!http && !rpc)) return undefined;
  const file = (name: "ca_file" | "cert_file" | "key_file") => {
    const path = options[name];
    if (path === undefined) return checks.refuse("tls", `needs ${name} when http or rpc is true`);
    return checks.absolute(`tls.${name}`, path);
  };
  return {
    http,
    rpc,
    caFile: file("ca_file"),
    certFile: file("cert_file"),
    keyFile: file("key_file"),
    verifyServerHostname: options.verify_server_hostname ?? true,
    verifyHttpsClient,
    minVersion: VERSIONS[checks.oneOf("tls.tls_min_version", options.tls_min_version ?? "tls12", ["tls12", "tls13"])],
  };
}
