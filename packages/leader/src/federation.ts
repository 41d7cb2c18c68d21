import {
  type LoopContext,
  lastGoodRegistration,
  planJob,
  runAclDuties,
  runFederation,
  runOutbox,
  runVariableSync,
  type Singletons,
  Timers,
  variableSender,
} from "@steppe/federation";
import { type Clock, isKnownVersion, type Logger, parseRegionVersions, type Random } from "@steppe/model";
import {
  admittingProposer,
  type Bus,
  IN_CLEAR,
  type Membership,
  type NodeLiveness,
  onAppliedOf,
  proposeTo,
  type RegionKeys,
  type Replica,
  type ServerSettings,
} from "@steppe/server";
import type { FederationDuties } from "./leader.ts";

export interface DutyOptions {
  readonly config: ServerSettings;
  /** Lets the simulator substitute a deliberately broken planner of failovers and rollouts, for mutation testing. */
  readonly planJob?: typeof planJob | undefined;
  readonly nodes: NodeLiveness;
  /** Undefined if the region has no keyring. */
  readonly keys?: RegionKeys | undefined;
  readonly singletons: Singletons;
  readonly bus: Bus;
  /** Aborts when the server stops. */
  readonly stopping: AbortSignal;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * The leader's cross-region duties: ACL replication, polling the other regions and planning failovers, delivering
 * registrations and queued writes to them, and variable replication.
 */
export function federationDuties(options: DutyOptions, replica: Replica, membership: Membership): FederationDuties {
  const { config, nodes, clock, logger } = options;
  const { acl, region } = config;
  const { view } = replica;
  const route = (name: string) => membership.forward(name, acl.replicationToken);
  const context: LoopContext = {
    region,
    state: view,
    // Failing a deployment can roll the job back, and the resulting job version must pass admission.
    propose: admittingProposer(proposeTo(replica), { config, view }, logger),
    onApplied: onAppliedOf(replica),
    route,
    timers: new Timers({ server: membership.self.Name, bus: options.bus, clock, logger }, options.stopping),
    nodes,
    singletons: options.singletons,
    random: options.random,
    clock,
    logger,
    planJob: options.planJob ?? planJob,
    knownRegions: () => membership.regions(),
    slackMs: (region) => membership.gossip.roundTrip(region)?.slackMs ?? 0,
    liveRegions: () => membership.directory.regions(clock.monotonicMs()),
    membershipOf(name) {
      const version = parseRegionVersions(membership.self.Tags.regions).get(name);
      if (version === undefined) return "unknown";
      return isKnownVersion(version) ? "known" : "removed";
    },
    lastGoodRegistration: (key, name) => lastGoodRegistration(view, key, name),
  };
  const variables = variableSender(view, options.keys?.keyring ?? IN_CLEAR, acl, membership.forward);
  return async (term, signal) => {
    await Promise.all([
      runAclDuties({ ...options, region, view, route, propose: proposeTo(replica), config: acl }, signal),
      runFederation(term, context, signal),
      runOutbox(term, context, signal),
      runVariableSync(context, variables, signal),
    ]);
  };
}
