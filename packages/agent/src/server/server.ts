// Wires up one server. This file only sets the order in which the parts start and stop.

import { type AgentAnswerer, type Api, ServerSecret } from "@steppe/api";
import type { Capacity } from "@steppe/concurrency";
import {
  type Compression,
  createSingletons,
  type LeaseRules,
  type planJob,
  type ReadReplicas,
} from "@steppe/federation";
import { createLeader, federationDuties, type Leadership, type ServerDuties } from "@steppe/leader";
import type { LogGapError, RegionBus } from "@steppe/log";
import type { JoinedMachine, Receipts } from "@steppe/machines";
import { type Clock, type Logger, type Random, SteppeError, type Tracer } from "@steppe/model";
import type { Channels, Directory, GrpcServer, Implementations, MemberGossip } from "@steppe/rpc";
import {
  formatEndpoint,
  type HeapGuard,
  heartbeatTimingOf,
  isCutOff,
  type KeyFolder,
  keyringPeers,
  type LogPeers,
  Membership,
  type Meter,
  NO_METER,
  NO_PEERS,
  type OpenedReplica,
  type OpenRegion,
  openKeyring,
  openReplica,
  openWrappingKeys,
  type RegionInspector,
  type RegionKeys,
  raiseBeforeServing,
  type SlowDisks,
  type SnapshotService,
  storeInitialSchedulerConfig,
  Timekeeper,
  type WrappingKeys,
  watchHeartbeats,
} from "@steppe/server";
import type { apply } from "@steppe/state";
import { startWorkers, type Workers } from "@steppe/worker";
import type { CertificateExpiry } from "../certificate-expiry.ts";
import type { AgentConfig } from "../config/index.ts";
import { HeldCalls, type NodeRequests } from "./held-calls.ts";
import { RemovedMachines } from "./removed-machines.ts";
import { createServed } from "./served.ts";

/** How long in-flight gRPC requests get to finish when the server closes. */
const CLOSE_GRACE_MS = 3000;

export interface ServerDeps {
  readonly config: AgentConfig;
  readonly openRegion: OpenRegion;
  readonly apply: typeof apply;
  /** The simulator overrides `planJob` and `leaseRules` to inject deliberate bugs (mutants). */
  readonly planJob?: typeof planJob | undefined;
  readonly leaseRules?: LeaseRules | undefined;
  /** The simulator sets this to emulate the previous release. */
  readonly logVersion?: number;
  readonly channels: Channels;
  /** Starts serving the given gRPC services at this server's address. */
  readonly listen: (implementations: Implementations) => Promise<GrpcServer>;
  /** The port that the HTTP API is bound to. */
  readonly httpPort: number;
  /** The port on which `listen` serves. Default: `config.ports.rpc`. */
  readonly rpcPort?: number;
  readonly meter?: Meter;
  /** The number of HTTP requests that are waiting for a response. Scheduling yields the CPU to them. */
  readonly waiting?: { readonly requests: number };
  /** Stores the wrapping keys that encrypt the region's keyring. If absent, the server has no keyring. */
  readonly keyFolder?: KeyFolder;
  /** Set if the machine has joined with a token. */
  readonly joined?: { readonly machine: JoinedMachine; readonly receipts: Receipts } | undefined;
  /** Handles forwarded calls for this agent, such as `agent.monitor`. If absent, such calls are refused. */
  readonly answer?: AgentAnswerer;
  /** The read replicas of other regions, if this server keeps any. */
  readonly readReplicas?: ReadReplicas | undefined;
  /** If absent, requests are never refused for lack of memory. */
  readonly heap?: HeapGuard;
  readonly capacity?: Capacity;
  readonly certificates?: CertificateExpiry;
  readonly compression?: Compression;
  /** The region's NATS nodes, if the servers run NATS themselves. */
  readonly logPeers?: LogPeers | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** If absent, nothing is traced. */
  readonly tracer?: Tracer | undefined;
  /**
   * Aborts a start that is still waiting for the region's log to be available and consistent with the servers' data.
   */
  readonly signal?: AbortSignal;
  /** On a restart within this process: why the server had to stop following its log, such as missing records. */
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
  /** For the node agent in this process. */
  readonly nodeRequests: NodeRequests;
  readonly leadership: Leadership;
  readonly duties: ServerDuties;
  readonly disks: SlowDisks;
  readonly time: Timekeeper;
  readonly workers: Workers;
  readonly keys: RegionKeys | undefined;
  /** Saves and restores snapshots at an operator's request. */
  readonly snapshots: SnapshotService;
  /** How many attempts in a row have failed to make a snapshot that is due. */
  snapshotFailures(): number;
  /** This server's advertised gRPC address. */
  readonly rpcAddress: string;
  /** Releases the leader's lease if this server holds it, and never claims it again. The server keeps serving. */
  handOver(): Promise<void>;
  /** Stops accepting work, releases the lease, notifies the other regions, and closes the log. */
  close(): Promise<void>;
}

/** Resolves once the server accepts requests. */
export async function startServer(deps: ServerDeps): Promise<Server> {
  const {
    config,
    channels,
    logPeers,
    meter = NO_METER,
    clock: machineClock,
    random,
    logger,
    tracer,
    logVersion,
  } = deps;
  const stopping = new AbortController();
  const failed = new AbortController();
  const onFatal = (error: Error) => {
    failed.abort(new SteppeError("no-quorum", error.message, { cause: error }));
    deps.onFatal(error);
  };

  // 1. Membership, which at first contains only this server.
  const ports = { http: deps.httpPort, rpc: deps.rpcPort ?? config.ports.rpc };
  const removals = deps.joined && new RemovedMachines(deps.joined.machine.roster);
  const membership = new Membership({
    isGone: removals?.isGone,
    config,
    channels,
    ports,
    clock: machineClock,
    random,
    logger,
    tracer,
    logVersion,
  });

  // 2. The region's state, loaded from this server's disk and kept current by the log. That can take long, so the
  // exchange of wrapping keys begins first: other servers may be waiting for a key that only this server has.
  const loops: (Promise<void> | undefined)[] = [];
  const stopLoops = async () => {
    stopping.abort();
    await Promise.all(loops);
  };
  let wrapping: WrappingKeys | undefined;
  const exchangeKeys = async (bus: RegionBus, isAlone = false) => {
    const { keyFolder: folder } = deps;
    if (folder === undefined || wrapping !== undefined) return;
    const configured = config.keyring.wrappingKeys;
    wrapping = await openWrappingKeys({
      self: membership.self.Name,
      folder,
      configured,
      isAlone,
      bus,
      clock: machineClock,
      logger,
    });
    loops.push(wrapping.run(stopping.signal));
  };
  const opened = await openReplica({
    config,
    openRegion: deps.openRegion,
    apply: deps.apply,
    others: membership,
    logPeers,
    lost: deps.lost,
    onConnected: exchangeKeys,
    ...(deps.signal && { signal: deps.signal }),
    meter,
    clock: machineClock,
    random,
    logger,
    onFatal,
  }).catch(async (error: unknown) => {
    await stopLoops();
    throw error;
  });
  const { replica, bus } = opened;
  // From here on, nothing reads this machine's wall clock.
  const { clock } = replica;
  const isAlone = opened.settings.kind === "embedded";
  const size = isAlone ? 1 : (config.server.regionSize ?? config.server.bootstrapExpect ?? 1);
  const time = new Timekeeper({ name: membership.self.Name, opened, size, logger });
  try {
    await membership.open(opened);
    await exchangeKeys(bus, isAlone);
    const signal = AbortSignal.any([failed.signal, deps.signal ?? stopping.signal]);
    await raiseBeforeServing({ config, opened, self: membership.self, clock, logger }, signal);
    loops.push(time.run(stopping.signal));
    await time.known(signal);
    await storeInitialSchedulerConfig(config.server, replica, deps.signal);
  } catch (error) {
    await stopLoops();
    // A start may be retried in this process, and two replicas of the state must not write to the same journal files.
    await replica.close();
    // `onFatal` has decided whether the process goes on. If it does, the start is tried again.
    throw failed.signal.reason ?? error;
  }
  const peers = isAlone ? NO_PEERS : keyringPeers(membership, config);
  const keys = wrapping && openKeyring({ config, wrapping, peers, view: replica.view, clock, random, logger });

  // 3. The leader's duties, which run only while this server leads.
  const nodes = await watchHeartbeats(
    {
      bus,
      clock,
      view: replica.view,
      isCutOff: () => isCutOff(replica.log),
      onChange: () => replica.watches.publishLiveness(),
    },
    heartbeatTimingOf(config.server),
    stopping.signal,
  );
  const { leaseRules, planJob } = deps;
  const singletons = createSingletons({ config, nodes, leaseRules, clock }, replica, membership.forward);
  const federation = federationDuties(
    { config, keys, nodes, singletons, planJob, bus, stopping: stopping.signal, clock, random, logger },
    replica,
    membership,
  );
  const leader = createLeader(
    { config, federation, nodes, logPeers, removals, heap: deps.heap, clock, random, logger, onFatal },
    membership,
    opened,
    keys,
  );
  const { leadership, duties, disks, snapshots } = leader;

  // 4. The services for API clients, other servers and node agents.
  const { api, inspector, implementations } = createServed(
    {
      config,
      keys,
      nodes,
      singletons,
      channels,
      logPeers,
      joined: deps.joined && { ...deps.joined, secret: new ServerSecret(deps.joined.machine) },
      answer: deps.answer,
      readReplicas: deps.readReplicas,
      heap: deps.heap,
      capacity: deps.capacity,
      certificates: deps.certificates,
      compression: deps.compression,
      meter,
      clock,
      random,
      logger,
      tracer,
    },
    membership,
    opened,
    leader,
    stopping.signal,
  );

  // 5. Start listening, announce this server, stand for election, and start the workers.
  const grpc = await deps.listen(implementations);
  loops.push(...[snapshots, disks, keys?.monitor].map((it) => it?.run(stopping.signal)));
  loops.push(membership.run(bus, stopping.signal), removals?.keepLeft(membership, clock, stopping.signal));
  if (keys === undefined) leadership.start();
  else loops.push(keys.monitor.onceFitToLead(() => leadership.start(), stopping.signal));
  const { waiting } = deps;
  const workers = startWorkers(
    { count: config.server.numSchedulers, types: config.server.enabledSchedulers },
    { name: membership.self.Name, replica, bus, ...(waiting && { waiting }), meter, clock, random, logger, tracer },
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
    nodeRequests: held.overNodeRequests(implementations.nodeAgents),
    leadership,
    duties,
    disks,
    time,
    workers,
    keys,
    snapshots: leader.snapshotService,
    snapshotFailures: () => snapshots.failures,
    rpcAddress: formatEndpoint({ host: self.Address, port: self.GrpcPort }),
    handOver: () => leadership.stop(),
    async close() {
      held.close();
      await Promise.all([leadership.stop(), workers.stop(), leader.snapshotService.close()]);
      await gossip.leave();
      await grpc.close(CLOSE_GRACE_MS);
      await stopLoops();
      await replica.close();
    },
  };
}
