// Wires up leader election, and the duties that this server runs while it is the region's leader.

import { type Clock, joinAddress, type Logger, type Random } from "@steppe/model";
import { ALIVE } from "@steppe/rpc";
import {
  admittingProposer,
  type Bus,
  createSnapshotService,
  type FailoverGrace,
  type HeapGuard,
  type HeartbeatTiming,
  heartbeatTimingOf,
  keepSnapshots,
  type LogPeers,
  type Membership,
  type OpenedReplica,
  onAppliedOf,
  proposeTo,
  type RegionKeys,
  type Replica,
  type ServerSettings,
  SlowDisks,
  type SnapshotKeeper,
  type SnapshotService,
} from "@steppe/server";
import { runAutopilot } from "./autopilot/loop.ts";
import { Presence } from "./autopilot/presence.ts";
import { LeaderDuties } from "./duties.ts";
import { finishUpgrade } from "./finish-upgrade.ts";
import { tokenGcOf } from "./gc/deps.ts";
import { keepKeys } from "./keyring.ts";
import { Leadership } from "./lease/lease.ts";
import { purgeRemovedNodes, type Removals } from "./removed-nodes.ts";

/** The leader's cross-region duties, which run for as long as this server leads. */
export type FederationDuties = (term: number, signal: AbortSignal) => Promise<void>;

export interface LeadershipDeps {
  readonly federation: FederationDuties;
  readonly config: ServerSettings;
  readonly nodes: FailoverGrace;
  readonly logPeers?: LogPeers | undefined;
  /** Absent on a server that was set up by hand. */
  readonly removals?: Removals | undefined;
  readonly heap?: HeapGuard | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  onFatal(error: Error): void;
}

export interface Leader {
  /** Competes for the leader's lease once `start` is called. */
  readonly leadership: Leadership;
  readonly duties: ServerDuties;
  /** Once it runs, moves leadership away from this server while its disks are slow. */
  readonly disks: SlowDisks;
  /** Creates this server's snapshots. Only the leader also uploads its snapshots to the log. */
  readonly snapshots: SnapshotKeeper;
  /** Saves and restores snapshots at an operator's request. */
  readonly snapshotService: SnapshotService;
}

export function createLeader(
  deps: LeadershipDeps,
  membership: Membership,
  opened: OpenedReplica,
  keys: RegionKeys | undefined,
): Leader {
  const { config, clock, random, logger } = deps;
  const { replica, local, replace } = opened;
  const shared = { config, replica, clock, random, logger };
  const { federation, nodes, logPeers, removals } = deps;
  const duties = leaderDuties({ ...shared, bus: opened.oldWorkers.brokerBus, federation, nodes, keys });
  const presence = new Presence(clock);
  replica.applier.onApplied(({ changes }) => {
    if (changes.lease && logPeers !== undefined) presence.observe(logPeers.live());
  });
  const { Name, Address, GrpcPort, HttpPort } = membership.self;
  const disks = new SlowDisks({
    name: Name,
    timers: [logPeers?.syncs, replica.log.syncs].filter((it) => it !== undefined),
    bus: opened.bus,
    logPeers,
    clock,
    logger,
    others: () => membership.ownRegion().flatMap((it) => (it.Status === ALIVE && it.Name !== Name ? it.Name : [])),
  });
  const leadership: Leadership = new Leadership(
    {
      holder: Name,
      address: joinAddress(Address, GrpcPort),
      httpAddress: joinAddress(config.advertise.http.host, HttpPort),
      ttlMs: config.server.leaseTtlMs,
      // An embedded log is a local file that only one process can open, so no other server competes for the lease.
      isAlone: opened.settings.kind === "embedded",
    },
    {
      clock,
      random,
      logger,
      view: replica.view,
      digest: () => replica.state.digest.value,
      propose: proposeTo(replica),
      onApplied: onAppliedOf(replica),
      latencyMs: () => replica.proposer.latencyMs(),
      unfit: () => keys?.monitor.unfitToLead() ?? disks.unfit(),
    },
    async (term, signal) => {
      await Promise.all([
        duties.run(term, signal),
        finishUpgrade({ opened, membership, clock, logger }, signal),
        runAutopilot({ ...shared, membership, logPeers, presence }, signal),
        removals &&
          purgeRemovedNodes(
            {
              removals,
              view: replica.view,
              propose: proposeTo(replica),
              onApplied: onAppliedOf(replica),
              clock,
              logger,
            },
            signal,
          ),
      ]);
    },
  );
  const leads = () => leadership.term !== undefined;
  const snapshots = keepSnapshots({ config, replica, local, clock, logger, leads });
  const { region } = config;
  const { heap, onFatal: onReplaced } = deps;
  const snapshotService = createSnapshotService({ region, snapshots, local, replace, keys, heap, onReplaced });
  return { leadership, duties, disks, snapshots, snapshotService };
}

interface DutyDeps {
  readonly config: ServerSettings;
  readonly replica: Replica;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly federation: FederationDuties;
  readonly nodes: FailoverGrace;
  readonly keys: RegionKeys | undefined;
}

/**
 * The leader's duties, such as the evaluation broker, heartbeat timers and garbage collection. Besides `duties`, `run`
 * also runs the cross-region and keyring duties.
 */
export interface ServerDuties {
  readonly duties: LeaderDuties;
  readonly timing: HeartbeatTiming;
  run(term: number, signal: AbortSignal): Promise<void>;
}

function leaderDuties(deps: DutyDeps): ServerDuties {
  const { config, replica, bus, clock, random, logger, federation, nodes, keys } = deps;
  const { server } = config;
  const timing = heartbeatTimingOf(server);
  const duties = new LeaderDuties(
    {
      clock,
      random,
      logger,
      bus,
      nodes,
      view: replica.view,
      propose: admittingProposer(proposeTo(replica), { config, view: replica.view }, logger),
      onApplied: onAppliedOf(replica),
      latencyMs: () => replica.proposer.latencyMs(),
    },
    {
      broker: { nackTimeoutMs: server.evalNackTimeoutMs, deliveries: server.evalDeliveryLimit },
      heartbeat: timing,
      gc: { ...server.gc, tokens: tokenGcOf(config) },
    },
  );
  return {
    duties,
    timing,
    async run(term, signal) {
      const shared = { view: replica.view, clock, random, logger, propose: proposeTo(replica) };
      await Promise.all([
        duties.run(term, signal),
        federation(term, signal),
        keys && keepKeys({ ...shared, ...keys, config: config.keyring }, signal),
      ]);
    },
  };
}
