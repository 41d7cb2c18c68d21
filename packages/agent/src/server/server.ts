// One server process of a region. Owns the order of things: what is started when, and stopped in which order. Decides nothing.

import type { AgentAnswerer, Api } from "@steppe/api";
import { heartbeatTimingOf, type Leadership, watchHeartbeats } from "@steppe/control";
import {
  type Compression,
  createSingletons,
  federationDuties,
  type LeaseRules,
  type planJob,
  type ReadReplicas,
} from "@steppe/federation";
import { type LogGapError, SILENCE_MAX_MS } from "@steppe/log";
import type { Clock, Logger, Random } from "@steppe/model";
import type { Channels, Directory, GrpcServer, Implementations, MemberGossip } from "@steppe/regions";
import {
  createLeader,
  type Heap,
  type KeyFolder,
  keyringPeers,
  type LogPeers,
  Membership,
  type Meter,
  NO_PEERS,
  type OpenedReplica,
  type OpenRegion,
  openKeyring,
  openReplica,
  type RegionInspector,
  type RegionKeys,
  type ServerDuties,
  type SnapshotService,
  startWorkers,
  type Workers,
} from "@steppe/server";
import type { apply } from "@steppe/state";
import { type AgentConfig, formatEndpoint } from "../config/index.ts";
import { HeldCalls } from "./held-calls.ts";
import { createServed } from "./served.ts";

/** How long running requests may take to finish when the server leaves. */
const CLOSE_GRACE_MS = 3000;

export interface ServerDeps {
  readonly config: AgentConfig;
  readonly openRegion: OpenRegion;
  readonly apply: typeof apply;
  /** Replaced by the simulator's mutants. */
  readonly planJob?: typeof planJob | undefined;
  readonly leaseRules?: LeaseRules | undefined;
  readonly channels: Channels;
  /** Serves these where others reach this server. */
  readonly listen: (implementations: Implementations) => Promise<GrpcServer>;
  /** Port the HTTP API got. */
  readonly httpPort: number;
  /** Port that `listen` serves at; that of the configuration where it is not given. */
  readonly rpcPort?: number;
  readonly meter?: Meter;
  /** Clients whose requests wait for answers: scheduling gives way to them. */
  readonly waiting?: { readonly requests: number };
  /** Where this server keeps the keys that the region's keyring is encrypted by; absent, there is no keyring. */
  readonly keyFolder?: KeyFolder;
  /** What is asked of this process by others; absent, all of it is refused. */
  readonly answer?: AgentAnswerer;
  /** Of other regions; absent, none are kept. */
  readonly readReplicas?: ReadReplicas | undefined;
  /** Absent, no write is refused for lack of memory. */
  readonly heap?: Heap;
  readonly compression?: Compression;
  /** The region's NATS nodes, where the servers run them. */
  readonly logPeers?: LogPeers | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Ends the wait for a log that can be followed. */
  readonly signal?: AbortSignal;
  /** Why the log that was followed before was left. */
  readonly lost?: LogGapError | undefined;
  onFatal(error: Error): void;
}

export interface Server {
  readonly opened: OpenedReplica;
  readonly membership: Membership;
  readonly inspector: RegionInspector;
  readonly directory: Directory;
  readonly exchange: MemberGossip;
  /** For callers in this process. Their blocking queries and streams end when the server closes. */
  readonly api: Api;
  readonly leadership: Leadership;
  readonly duties: ServerDuties;
  readonly workers: Workers;
  readonly keys: RegionKeys | undefined;
  /** For operators. */
  readonly snapshots: SnapshotService;
  /** gRPC address others reach this server at. */
  readonly rpcAddress: string;
  /** Gives the lease back where it is held, and never takes it again; serves on. */
  handOver(): Promise<void>;
  /** Takes no new work, gives the lease back, tells the other regions, closes the log. */
  close(): Promise<void>;
}

/** Resolves when the server answers. */
export async function startServer(deps: ServerDeps): Promise<Server> {
  const { config, clock, random, logger } = deps;
  const stopping = new AbortController();

  // 1. Which servers there are, this one first.
  const ports = { http: deps.httpPort, rpc: deps.rpcPort ?? config.ports.rpc };
  const membership = new Membership({ ...deps, ports });

  // 2. The region's state, loaded from this server's disk and kept current by the log.
  const opened = await openReplica({ ...deps, others: membership, logVersion: () => membership.logVersion() });
  const { replica, bus } = opened;
  let keys: RegionKeys | undefined;
  try {
    await membership.open(opened);
    keys = deps.keyFolder && (await openKeys(deps, deps.keyFolder, membership, opened));
  } catch (error) {
    // A start may be retried in this process, and two replicas must not write one journal.
    await replica.close();
    throw error;
  }

  // 3. What the region's leader does, should it be this server.
  const nodes = await watchHeartbeats(
    {
      bus,
      clock,
      view: replica.view,
      isCutOff: () => replica.log.silenceMs() > SILENCE_MAX_MS,
      onChange: () => replica.watches.publishLiveness(),
    },
    heartbeatTimingOf(config.server),
    stopping.signal,
  );
  const singletons = createSingletons({ ...deps, nodes }, replica, membership.forward);
  const federation = federationDuties({ ...deps, keys, nodes, singletons }, replica, membership);
  const leader = createLeader({ ...deps, federation, nodes }, membership, opened, keys);
  const { leadership, duties, snapshots } = leader;

  // 4. What is answered to clients, other servers and node agents.
  const { api, inspector, implementations } = createServed(
    { ...deps, keys, nodes, singletons },
    membership,
    opened,
    leader,
    stopping.signal,
  );

  // 5. It serves, shows itself, stands for election, and schedules.
  const grpc = await deps.listen(implementations);
  const loops = [snapshots, keys?.wrapping, keys?.monitor].map((it) => it?.run(stopping.signal));
  loops.push(membership.run(bus, stopping.signal));
  leadership.start();
  const workers = startWorkers(
    { count: config.server.numSchedulers, types: config.server.enabledSchedulers },
    { ...deps, name: membership.self.Name, replica, bus, clock, random, logger },
  );

  const { directory, gossip, self } = membership;
  const held = new HeldCalls();
  return {
    opened,
    membership,
    inspector,
    directory,
    exchange: gossip,
    api: held.over(api),
    leadership,
    duties,
    workers,
    keys,
    snapshots: leader.snapshotService,
    rpcAddress: formatEndpoint({ host: self.Address, port: self.GrpcPort }),
    handOver: () => leadership.stop(),
    async close() {
      held.close();
      await Promise.all([leadership.stop(), workers.stop(), leader.snapshotService.close()]);
      await gossip.leave();
      await grpc.close(CLOSE_GRACE_MS);
      stopping.abort();
      await Promise.all(loops);
      await replica.close();
    },
  };
}

async function openKeys(
  deps: ServerDeps,
  folder: KeyFolder,
  membership: Membership,
  opened: OpenedReplica,
): Promise<RegionKeys> {
  const { replica, bus, settings } = opened;
  const peers = settings.kind === "embedded" ? NO_PEERS : keyringPeers(membership, opened);
  return await openKeyring({ ...deps, self: membership.self.Name, folder, peers, view: replica.view, bus });
}
