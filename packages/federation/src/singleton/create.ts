import type { Clock } from "@steppe/model";
import {
  catchUp,
  type Membership,
  type NodeLiveness,
  onAppliedOf,
  proposeTo,
  type Replica,
  type ServerSettings,
} from "@steppe/server";
import { LEASE_RULES, type LeaseRules } from "./rules.ts";
import { Singletons } from "./singletons.ts";

export interface SingletonOptions {
  readonly config: ServerSettings;
  readonly nodes: NodeLiveness;
  readonly clock: Clock;
  /** Lets the simulator substitute deliberately broken rules, for mutation testing. */
  readonly leaseRules?: LeaseRules | undefined;
}

/**
 * Creates the service through which a server votes on and renews the leases of singletons. Call this once the replica
 * is open: the service starts each vote's expiry timer when the replica applies the vote.
 */
export function createSingletons(
  options: SingletonOptions,
  replica: Replica,
  forward: Membership["forward"],
): Singletons {
  const { config, nodes, clock, leaseRules = LEASE_RULES } = options;
  return new Singletons({
    region: config.region,
    state: replica.view,
    propose: proposeTo(replica),
    onApplied: onAppliedOf(replica),
    route: (name) => forward(name, config.acl.replicationToken),
    catchUp: (timeoutMs) => catchUp(replica, false, timeoutMs, clock),
    rules: leaseRules,
    nodes,
    clock,
  });
}
