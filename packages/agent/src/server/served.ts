// What a server answers: to its own HTTP API, to other servers, to node agents.

import {
  type AgentAnswerer,
  Callers,
  createClientCalls,
  createNodeAgents,
  createServerCalls,
  localServices,
  NodeCalls,
  NodeStreams,
  withAllRegions,
  withCopies,
  withQueue,
} from "@steppe/api";
import { HeartbeatCollector, ttlFor } from "@steppe/control";
import { type Copies, createFeed, type Packing } from "@steppe/federation";
import { NOTHING_HELD, reportMessage } from "@steppe/log";
import { type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import { type Channels, createRouter, type Implementations, type Router, routedServices } from "@steppe/regions";
import {
  catchUp,
  createWriter,
  type Leader,
  type Membership,
  type Meter,
  NO_METER,
  type OpenedReplica,
  type RegionKeys,
  readResetIndex,
  watchCutOff,
} from "@steppe/server";
import type { AgentConfig } from "../config/index.ts";

export interface ServedParts {
  readonly config: AgentConfig;
  readonly keys: RegionKeys | undefined;
  readonly channels: Channels;
  readonly meter?: Meter;
  /** What is asked of this process by others; absent, all of it is refused. */
  readonly answer?: AgentAnswerer;
  /** Of other regions; absent, none are kept. */
  readonly copies?: Copies | undefined;
  readonly packing?: Packing;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface Served {
  /** The services of every region. */
  readonly router: Router;
  /** By gRPC. */
  readonly implementations: Implementations;
}

export function createServed(
  parts: ServedParts,
  membership: Membership,
  opened: OpenedReplica,
  leader: Leader,
  stopping: AbortSignal,
): Served {
  const { config, channels, clock, random, copies, answer = refuseAll } = parts;
  const { replica, bus } = opened;
  const { directory, forward, gossip } = membership;
  const { region } = config;
  const peers = () => membership.addresses();
  const keepsWrites = () => membership.logVersion() >= 4;
  const writer = createWriter(replica, clock, keepsWrites);
  const calls = new NodeCalls();
  const local = localServices({
    ...parts,
    replica,
    writer,
    clientCalls: createClientCalls({ view: replica.view, calls, channels, region, peers }),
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
    keepsWrites,
    feed: createFeed({ ...parts, replica, local: opened.local, takeSnapshot: () => leader.snapshots.take() }),
    route: forward,
    peers,
    regions: () => directory.regions(clock.monotonicMs()),
  });
  const routed = createRouter({ ...parts, self: config, directory, local, forward });
  const callers = new Callers(replica.view, clock, parts.keys?.identities);
  const callerOf = async (token: string) => (config.acl.enabled ? await callers.identify(token) : undefined);
  const accessOf = async (token: string) => (await callerOf(token))?.access;
  const regions = () => membership.regions();
  const readable =
    copies === undefined ? routed : withCopies(routed, { region, knows: directory.knows, copies, accessOf });
  const reachable = () => directory.regions(clock.monotonicMs());
  const queueing = withQueue(readable, {
    region,
    view: replica.view,
    writer,
    callerOf,
    clock,
    random,
    keepsFor: (name) => keepsWrites() && directory.knows(name),
    isReachable: (name) => reachable().includes(name),
    catchUp: (timeoutMs) => catchUp(replica, false, timeoutMs, clock),
    asServer: (name) => forward(name, config.acl.replicationToken),
  });
  const router = withAllRegions(queueing, { known: regions, reachable, clock });

  const streams = new NodeStreams();
  replica.applier.onDurable(({ changes }) => streams.publish(changes));
  const heartbeats = new HeartbeatCollector({ bus, clock }, stopping);
  const nodeAgents = createNodeAgents({
    replica,
    writer,
    streams,
    calls,
    identities: parts.keys?.identities,
    enforcement: config.server.introduction.enforcement,
    logger: parts.logger,
    cutOff: watchCutOff({ log: replica.log, clock }, stopping),
    servers: peers,
    heard: (ids) => heartbeats.heard(ids),
    heartbeatTtlMs: () => ttlFor(replica.view.nodes.size, random.fraction(), leader.duties.timing),
  });
  const nothing = { name: membership.self.Name, position: NOTHING_HELD };
  const held = async () => reportMessage((await opened.logPosition?.()) ?? nothing);
  const membershipService = { exchange: gossip.service.exchange, held };
  const all = routedServices(countedRouter(router, parts.meter));
  return { router, implementations: { region: all, membership: membershipService, nodeAgents } };
}

/** Counts what others ask for. */
function countedRouter(router: Router, meter: Meter = NO_METER): Router {
  const rpcs = meter.counter("nomad.nomad.rpc.request");
  const crossRegion = meter.counter("steppe.rpc.cross_region");
  return {
    route(region, forwarded) {
      rpcs.add(1);
      if (forwarded === true) crossRegion.add(1);
      return router.route(region, forwarded);
    },
  };
}

function refuseAll(): never {
  throw new SteppeError("refused", "this agent does not tell of itself");
}
