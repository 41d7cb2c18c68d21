import type { Clock, Logger, Random } from "@steppe/model";
import type { Forward } from "@steppe/regions";
import { type FederationDuties, proposeTo, type Replica, type ServerSettings } from "@steppe/server";
import { runAclDuties } from "./authoritative/duties.ts";
import { sendWrite } from "./queue/send.ts";
export interface DutyParts {
  readonly config: ServerSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** What a region's leader does with other regions: it delivers queued writes, and replicates the authoritative one. */
export function federationDuties(parts: DutyParts, replica: Replica, forward: Forward): FederationDuties {
  const { acl, region } = parts.config;
  const { view } = replica;
  const route = (name: string) => forward(name, acl.replicationToken);
  return {
    route,
    sendWrite: (owed, call) => sendWrite(owed, route, view, call),
    run: (signal) => runAclDuties({ ...parts, config: acl, region, view, route, propose: proposeTo(replica) }, signal),
  };
}
