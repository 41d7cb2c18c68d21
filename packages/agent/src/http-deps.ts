// What the HTTP API needs of an agent: from its own server, or else from its region's servers.

import { type Api, accessOf, apiOver, servicesOf } from "@steppe/api";
import type { HttpDeps } from "@steppe/http";
import { SteppeError } from "@steppe/model";
import type { Member } from "@steppe/proto";
import { createServerClient, splitAddress } from "@steppe/rpc";
import { ownMember, requestTimes } from "@steppe/server";
import { agentInformation } from "./agent-information.ts";
import { jobGauges, readings, serverHealth, stats } from "./agent-readings.ts";
import { KnownMembers } from "./known-members.ts";
import { RegionAcls } from "./region-acls.ts";
import type { Running } from "./running.ts";
import type { Server } from "./server/server.ts";

export function httpDeps(running: Running): HttpDeps {
  const { config, clock, logger, channels } = running;
  const server = () => running.keeper?.server;
  const remote = config.server.enabled
    ? undefined
    : createServerClient(() => running.client?.servers() ?? config.client.servers, config.region, channels, clock);
  const own = () => started(server()).api;
  const api: Api = remote
    ? apiOver(() => remote, running.tracer)
    : { call: (...args) => own().call(...args), stream: (...args) => own().stream(...args) };
  const services = remote ?? servicesOf(api);
  const knownMembers = remote && new KnownMembers(remote, clock, logger);
  const acls = remote && new RegionAcls(remote.acl, config.acl.enabled, clock);
  if (acls !== undefined) running.acls = acls;
  return {
    region: config.region,
    name: `${config.name}.${config.region}`,
    isProxy: remote !== undefined,
    datacenter: config.datacenter,
    api,
    services,
    heap: running.heap,
    capacity: running.capacity,
    regions: () => knownMembers?.regions() ?? serving(running).directory.regions(clock.monotonicMs()),
    nodeId: () => running.client?.nodeId ?? "",
    members: (): readonly Member[] =>
      knownMembers?.all() ?? waitingMembers(running) ?? serving(running).directory.members(clock.monotonicMs()),
    served: requestTimes(running.meter),
    waiting: running.waiting,
    learnMembers: async (call) => await knownMembers?.learn(call),
    hasAcls: () => acls?.areOn ?? config.acl.enabled,
    async access(token, call, isWrite) {
      const needsToken = config.acl.enabled || (await acls?.ask(call));
      return needsToken ? await accessOf(services.acl, token, call, isWrite) : undefined;
    },
    agent: agentInformation({
      config: running.replication?.config ?? config,
      clock,
      member: () =>
        server()?.directory.self() ?? ownMember(config, "", running.startedNs, { http: running.httpPort, rpc: 0 }),
      serverHealth: () =>
        config.server.enabled
          ? serverHealth(server(), running.replication?.nats?.fault, clock, running.joined?.shortage)
          : undefined,
      clientHealth: () =>
        config.client.enabled
          ? {
              ok: running.client !== undefined,
              message: running.client ? (running.nodeSkew?.warning ?? "ok") : "starting",
            }
          : undefined,
      stats: () => stats(server(), running.client, clock),
      readings: () =>
        readings({
          config: running.replication?.config ?? config,
          heap: running.heap,
          capacity: running.capacity,
          ownNats: running.replication?.nats,
          server: server(),
          client: running.client,
          nodeSkew: running.nodeSkew,
        }),
      jobGauges: () => jobGauges(server(), config.name),
      figures: running.meter,
      certificates: running.certificates,
    }),
    parseJob: (file) => running.jobFiles.read(file),
    controls: running.controls,
    ...(config.server.enabled && { snapshots: () => serving(running).snapshots }),
    clock: {
      ...clock,
      wallNs: () => server()?.opened.replica.clock.wallNs() ?? running.client?.regionNs() ?? clock.wallNs(),
    },
    logger,
  };
}

/**
 * The member list while the server is still starting, and waits for the region's log: this server, and the servers
 * whose NATS nodes are connected, at their gossip addresses. Undefined once the server runs, or if it does not run NATS
 * itself.
 */
function waitingMembers({ config, keeper, replication, startedNs, httpPort }: Running): Member[] | undefined {
  if (keeper?.server !== undefined || replication?.nats === undefined) return undefined;
  const self = ownMember(config, "", startedNs, { http: httpPort, rpc: config.ports.rpc });
  const others = replication.nats.connected().map(({ name, address, datacenter }) => {
    const { host, port } = splitAddress(address);
    return { ...self, Name: name, Datacenter: datacenter, Address: host, GrpcPort: port, HttpPort: 0, Tags: {} };
  });
  return [self, ...others.sort((a, b) => (a.Name < b.Name ? -1 : 1))];
}

/**
 * Returns the running server. Throws if it is still starting, or if this agent is not a server: only servers know the
 * members and regions.
 */
function serving({ config, keeper }: Running): Server {
  if (!config.server.enabled)
    throw new SteppeError("refused", "this agent is not a server; ask a server for members and regions");
  return started(keeper?.server);
}

function started(server: Server | undefined): Server {
  if (server === undefined) throw new SteppeError("no-quorum", "this agent is starting");
  return server;
}
