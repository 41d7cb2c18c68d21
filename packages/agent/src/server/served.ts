// Builds the services that a server offers to its own HTTP API, to other servers and to node agents.

import {
  type AgentAnswerer,
  type Api,
  type ApiRequest,
  createClientCalls,
  createNodeAgents,
  createPipeline,
  createServerCalls,
  destinationOf,
  type Joined,
  NodeCalls,
  NodeStreams,
  servicesOf,
} from "@steppe/api";
import type { Capacity } from "@steppe/concurrency";
import { type Compression, createFeed, type ReadReplicas, type Singletons } from "@steppe/federation";
import type { Leader } from "@steppe/leader";
import { EMPTY_POSITION, reportMessage } from "@steppe/log-repair";
import { type Clock, type Logger, type Random, SteppeError, type Tracer } from "@steppe/model";
import { ALIVE, type Channels, createServerClient, type Implementations, logOf } from "@steppe/rpc";
import {
  createWriter,
  gatherSpans,
  type HeapGuard,
  HeartbeatCollector,
  type LogPeers,
  type Membership,
  type Meter,
  type OpenedReplica,
  RegionInspector,
  type RegionKeys,
  readResetIndex,
  ttlFor,
  type WatchedNodes,
  watchCutOff,
} from "@steppe/server";
import type { CertificateExpiry } from "../certificate-expiry.ts";
import type { AgentConfig } from "../config/index.ts";

export interface ServedDeps {
  readonly config: AgentConfig;
  readonly keys: RegionKeys | undefined;
  readonly nodes: WatchedNodes;
  readonly singletons: Singletons;
  readonly channels: Channels;
  readonly meter: Meter;
  /** Handles forwarded calls for this agent, such as `agent.monitor`. If absent, such calls are refused. */
  readonly answer: AgentAnswerer | undefined;
  /** The read replicas of other regions, if this server keeps any. */
  readonly readReplicas: ReadReplicas | undefined;
  readonly heap: HeapGuard | undefined;
  readonly capacity: Capacity | undefined;
  readonly certificates: CertificateExpiry | undefined;
  readonly compression: Compression | undefined;
  readonly logPeers: LogPeers | undefined;
  readonly joined: Joined | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tracer: Tracer | undefined;
}

export interface Served {
  readonly api: Api;
  readonly inspector: RegionInspector;
  /** The services to expose over gRPC. */
  readonly implementations: Required<Implementations>;
}

export function createServed(
  deps: ServedDeps,
  membership: Membership,
  opened: OpenedReplica,
  leader: Leader,
  stopping: AbortSignal,
): Served {
  const { config, keys, nodes, singletons, channels, meter, clock, random, logger } = deps;
  const { answer = refuseAll, readReplicas, heap, compression, logPeers, joined, tracer } = deps;
  const { replica, bus } = opened;
  const { directory, forward, gossip, relay } = membership;
  const { region } = config;
  const peers = () => membership.addresses();
  // A member's name is that of its process, followed by the region.
  const servers = () =>
    membership.ownRegion().flatMap(({ Name, Status }) => (Status === ALIVE ? Name.slice(0, -region.length - 1) : []));
  const unguarded = createWriter(replica, clock, tracer);
  const writer = heap?.over(unguarded, replica.state) ?? unguarded;
  const cutOff = watchCutOff({ log: replica.log, clock }, stopping);
  const calls = new NodeCalls();
  const lostEntries = opened.local?.store?.lostEntries;
  const { disks } = leader;
  const inspector = new RegionInspector({
    config,
    replica,
    bus,
    membership,
    lostEntries,
    keys,
    disks,
    certificates: deps.certificates,
    logPeers,
    clock,
  });
  const api = createPipeline({
    config,
    keys,
    nodes,
    singletons,
    readReplicas,
    logPeers,
    joined,
    clock,
    random,
    logger,
    tracer,
    ...(tracer && { gatherSpans: (query, workers) => gatherSpans(bus, tracer, [...servers(), ...workers], query) }),
    inspector,
    cutOff,
    replica,
    writer,
    heap,
    capacity: deps.capacity,
    clientCalls: createClientCalls({ view: replica.view, calls, channels, region, clock, peers }),
    serverCalls: createServerCalls({
      region,
      channels,
      clock,
      answer,
      self: () => membership.self,
      members: () => membership.all(),
      leader: () => replica.view.lease?.Address ?? "",
      snapshots: () => leader.snapshotService,
      id: () => random.id(),
    }),
    store: opened.local?.store,
    resetIndex: async () => (opened.local === undefined ? 0 : await readResetIndex(opened.local.files, config.dataDir)),
    feed: createFeed({
      replica,
      clock,
      ...(compression && { compression }),
      local: opened.local,
      createdMs: () => logOf(membership.self).createdMs,
      takeSnapshot: () => leader.snapshots.take(),
    }),
    forward,
    peers,
    nearestFirst: (names) => membership.nearestFirst(names),
    roundTrip: membership.gossip.roundTrip,
    hasRelay: relay.hasRelay,
    regions: {
      knows: directory.knows,
      servers: (name) => directory.servers(name, clock.monotonicMs()),
      ownServers: createServerClient(peers, region, channels, clock),
      known: () => membership.regions(),
      reachable: () => directory.regions(clock.monotonicMs()),
    },
  });

  const streams = new NodeStreams();
  replica.applier.onDurable(({ changes }) => streams.publish(changes));
  const heartbeats = new HeartbeatCollector({ bus, clock }, stopping);
  const nodeAgents = createNodeAgents({
    replica,
    writer,
    streams,
    calls,
    singletons,
    identities: keys?.identities,
    enforcement: config.server.introduction.enforcement,
    hasAcl: config.acl.enabled,
    logger,
    cutOff,
    servers: peers,
    heard: (ids) => heartbeats.heard(ids),
    heartbeatTtlMs: () => ttlFor(replica.view.nodes.size, random.fraction(), leader.duties.timing),
  });
  const nothing = { name: membership.self.Name, position: EMPTY_POSITION };
  const held = async () => reportMessage((await opened.logPosition?.()) ?? nothing);
  const membershipService = { exchange: gossip.service.exchange, held, health: () => inspector.ownHealth() };
  const relayed = meter.counter("steppe.rpc.relayed");
  const withRelay = relay.serve(servicesOf(api, requestCounter(meter)), () => relayed.add(1));
  const all = joined?.secret.screenServices(withRelay) ?? withRelay;
  return { api, inspector, implementations: { region: all, membership: membershipService, nodeAgents } };
}

/** Returns a function that counts incoming gRPC requests for the metrics. */
function requestCounter(meter: Meter): (request: ApiRequest) => void {
  const rpcs = meter.counter("nomad.nomad.rpc.request");
  const crossRegion = meter.counter("steppe.rpc.cross_region");
  return (request) => {
    rpcs.add(1);
    if (destinationOf(request).forwarded) crossRegion.add(1);
  };
}

function refuseAll(): never {
  throw new SteppeError("refused", "agent information is not available on this server");
}
