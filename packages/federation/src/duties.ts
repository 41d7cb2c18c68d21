import type { NodeLiveness } from "@steppe/control";
import { type Clock, isKnownVersion, type Logger, parseRegionVersions, type Random } from "@steppe/model";
import { type FederationDuties, type Membership, proposeTo, type Replica, type ServerSettings } from "@steppe/server";
import { runAclDuties } from "./authoritative/duties.ts";
import { runConvergence } from "./converge.ts";
import { decideFailover } from "./failover/decide.ts";
import { runFailover } from "./failover/loop.ts";
import { sendWrite } from "./queue/send.ts";
export interface DutyParts {
  readonly config: ServerSettings;
  /** Replaced by the simulator's mutants. */
  readonly decideFailover?: typeof decideFailover | undefined;
  readonly nodes: NodeLiveness;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** What a region's leader does with other regions: queued writes, replication of access rules, failover, convergence. */
export function federationDuties(parts: DutyParts, replica: Replica, membership: Membership): FederationDuties {
  const { acl, region } = parts.config;
  const { view } = replica;
  const route = (name: string) => membership.forward(name, acl.replicationToken);
  return {
    route,
    standingOf(name) {
      const version = parseRegionVersions(membership.self.Tags.regions).get(name);
      if (version === undefined) return "unknown";
      return isKnownVersion(version) ? "known" : "removed";
    },
    sendWrite: (owed, call) => sendWrite(owed, route, view, call),
    async run(term, signal) {
      const needs = { ...parts, region, view, route, propose: proposeTo(replica) };
      const failover = { ...needs, known: () => membership.regions(), decide: parts.decideFailover ?? decideFailover };
      await Promise.all([
        runAclDuties({ ...needs, config: acl }, signal),
        runFailover(term, failover, signal),
        runConvergence(term, failover, signal),
      ]);
    },
  };
}
