import { type Api, createPipeline, type Joined, noPathToNode, servicesOf } from "@steppe/api";
import { createFeed, createSingletons, type ReadReplicas, type Singletons } from "@steppe/federation";
import { keepKeys } from "@steppe/leader";
import { createLocalBus, type RegionBus } from "@steppe/log";
import { type Call, type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { createChannels, createServerClient, mapRegionServices, type RegionServices } from "@steppe/rpc";
import { createClock, createRandom } from "@steppe/runtime";
import {
  createWriter,
  type HeapGuard,
  type KeyFolder,
  Membership,
  NO_PEERS,
  openKeyring,
  openReplica,
  openWrappingKeys,
  proposeTo,
  RegionInspector,
  type RegionKeys,
  type Replica,
  type WatchedNodes,
  type Writer,
  watchCutOff,
} from "@steppe/server";
import { MemoryLog } from "@steppe/server/internal";
import { apply, LOG_VERSION } from "@steppe/state";
import { type AgentConfig, devConfig } from "../config/index.ts";

export interface LocalRegion {
  readonly keys: RegionKeys | undefined;
  readonly config: AgentConfig;
  readonly clock: Clock;
  readonly log: MemoryLog;
  readonly replica: Replica;
  readonly writer: Writer;
  readonly singletons: Singletons;
  readonly api: Api;
  readonly services: RegionServices;
  close(): Promise<void>;
}

export interface RegionOptions {
  /** Whether ACLs are enabled. */
  readonly acl?: boolean;
  /** Whether the region has a keyring. Its first key is created shortly after the start. */
  readonly keyring?: boolean;
  /** The log version at which the state begins, without an entry. Default: the current one. */
  readonly logVersion?: number;
  /** Default "global". */
  readonly name?: string;
  /** The other regions by name, nearest first; undefined for one that cannot be reached. */
  readonly others?: ReadonlyMap<string, RegionServices | undefined>;
  /** Default: no read replicas. */
  readonly readReplicas?: ReadReplicas;
  /** Guards the writes of requests. */
  readonly heap?: HeapGuard | undefined;
  /** Default: the server was set up by hand. */
  readonly joined?: Joined;
  /** Node liveness. By default, every node counts as sending heartbeats. */
  readonly nodes?: WatchedNodes;
}

/** Opens a region's services on an in-memory log. No leader, worker or node runs, so nothing changes by itself. */
export async function openLocalRegion(logger: Logger, options: RegionOptions = {}): Promise<LocalRegion> {
  const { config: dev } = devConfig();
  const { name: region = dev.region, others = new Map<string, RegionServices>() } = options;
  const acl = { ...dev.acl, enabled: options.acl ?? false, authoritativeRegion: region };
  const config = { ...dev, region, enableDebug: !options.acl, acl };
  const clock = createClock();
  const random = createRandom();
  const log = new MemoryLog();
  const bus = createLocalBus(clock, logger);
  const openRegion = async () => ({
    log,
    bus,
    kind: "memory",
    closeTransport: async () => undefined,
  });
  const onFatal = (err: Error) => logger.error({ err }, "stopped applying the log");
  const { replica } = await openReplica({ config, openRegion, apply, clock, random, logger, onFatal });
  replica.state.useLogVersion(options.logVersion ?? LOG_VERSION);
  const writer = createWriter(replica, clock);
  const closing = new AbortController();
  const keys = options.keyring
    ? await keysOf({ config, replica, bus, clock, random, logger }, closing.signal)
    : undefined;
  const known = () => [region, ...others.keys()].sort();
  const channels = createChannels({ clock, logger });
  const membership = new Membership({ config, channels, ports: config.ports, clock, random, logger });
  const nodes = options.nodes ?? { isHeard: () => true, isSilent: () => false, heardAgoMs: () => 0, revision: 0 };
  const forward = (name: string, token?: string): RegionServices => withToken(others.get(name) ?? services, token);
  const singletons = createSingletons({ config, nodes, clock }, replica, forward);
  const api = createPipeline({
    singletons,
    inspector: new RegionInspector({ config, replica, bus, membership, keys, clock }),
    config,
    replica,
    cutOff: watchCutOff({ log, clock }, closing.signal),
    writer: options.heap?.over(writer, replica.state) ?? writer,
    keys,
    clock,
    random,
    logger,
    readReplicas: options.readReplicas,
    joined: options.joined,
    clientCalls: NO_NODES,
    serverCalls: NO_SERVERS,
    feed: createFeed({ replica, local: undefined, clock, createdMs: () => 0, takeSnapshot: async () => 0 }),
    resetIndex: async () => 0,
    nodes,
    forward,
    peers: () => ["127.0.0.1:4647"],
    nearestFirst: (names) => [...others.keys()].filter((name) => names.includes(name)),
    regions: {
      known,
      ownServers: createServerClient(() => [], region, channels),
      knows: (name) => known().includes(name),
      reachable: () => known().filter((name) => name === region || others.get(name)),
      servers: (name) => [{ name, address: "", alive: others.get(name) !== undefined }],
    },
  });
  const services: RegionServices = servicesOf(api);
  const close = async () => {
    closing.abort();
    channels.close();
    await replica.close();
  };
  return { keys, config, clock, log, replica, writer, singletons, api, services, close };
}

/** Adds a token to each query, as a server does when it reads from another region on its own behalf. */
function withToken(services: RegionServices, AuthToken: string | undefined): RegionServices {
  if (AuthToken === undefined) return services;
  const send = (service: keyof RegionServices, name: string) => (request: { Query?: object }, call: Call) =>
    Reflect.get(services[service], name)(
      { ...request, Query: { ...QueryOptions.create(request.Query), AuthToken } },
      call,
    );
  return mapRegionServices(send, send);
}

/** An in-memory key store for tests. */
export function memoryKeyFolder(): KeyFolder {
  const kept = new Map<string, Uint8Array>();
  return {
    read: async () => kept,
    keep: async (name, key) => void kept.set(name, key),
    remove: async (name) => void kept.delete(name),
  };
}

async function keysOf(
  parts: Pick<LocalRegion, "config" | "replica"> & {
    readonly bus: RegionBus;
    readonly clock: Clock;
    readonly random: Random;
    readonly logger: Logger;
  },
  signal: AbortSignal,
): Promise<RegionKeys> {
  const { config, replica } = parts;
  const keyring = { ...config.keyring, issuer: "https://steppe.test" };
  const own = { self: "test", folder: memoryKeyFolder(), peers: NO_PEERS, view: replica.view };
  const wrapping = await openWrappingKeys({ ...parts, ...own, configured: keyring.wrappingKeys, isAlone: true });
  const keys = openKeyring({ ...parts, ...own, wrapping, config: { ...config, keyring } });
  void keepKeys({ ...parts, ...own, ...keys, config: keyring, propose: proposeTo(replica) }, signal);
  return keys;
}

/** A stub: this region has a server's services, but no server process to call. */
const NO_SERVERS: RegionServices["serverCalls"] = {
  // biome-ignore lint/correctness/useYield: it fails before the first chunk
  async *open() {
    throw new SteppeError("not-found", "no server here");
  },
  restore: async () => Promise.reject(new SteppeError("not-found", "no server here")),
  members: async () => ({ Members: [], Brief: false }),
};

/** No node is ever connected. */
const NO_NODES: RegionServices["clientCalls"] = {
  // biome-ignore lint/correctness/useYield: it fails before the first chunk
  async *open() {
    throw noPathToNode();
  },
  repeat: (request, call) => NO_NODES.open(request, call),
  input: async () => ({ Missed: true }),
};
