// Computes how many servers a region can lose. Pure. The result is a guarantee: any set of that many machines can be
// lost right now, and the others restarted. So a server counts only if it has just passed its health check, and every
// Raft group must keep its majority.

import { majorityOf } from "@steppe/model/arithmetic";
import type { AutopilotConfiguration, LogReplica, LogResponse, ServerHealth } from "@steppe/proto";

/** How often NATS hears from an idle replica, in nanoseconds. */
const HEARD_EVERY = 10e9;

export interface RegionHealth {
  /** Every server and every replica is healthy. */
  readonly isWhole: boolean;
  /** How many more machines the region can lose. */
  readonly tolerance: number;
}

export function regionHealth(
  { Servers: servers, Replicas, Groups }: Omit<LogResponse, "Index">,
  config: AutopilotConfiguration,
): RegionHealth {
  // An external NATS exposes only the log's replicas, not its other Raft groups.
  const groups = Groups.length > 0 ? Groups : [{ Size: Replicas.length, Members: Replicas }];
  const healthy = servers.filter(({ Problem }) => Problem === "").length;
  const counts = groups.map(({ Size, Members }) => ({
    size: Math.max(Size, Members.length),
    good: Members.filter((it) => isHealthyReplica(it, servers, config)).length,
  }));
  // A write needs a majority of each Raft group, and one healthy server to accept the request. A group with a single
  // replica is skipped, because Steppe does not know which machine holds that replica.
  const spares = counts.filter(({ size }) => size > 1).map(({ size, good }) => good - majorityOf(size));
  return {
    isWhole: healthy === servers.length && counts.every(({ size, good }) => good === size),
    tolerance: Math.max(0, Math.min(healthy - 1, ...spares)),
  };
}

/** Whether the replica is online, current, on a healthy server, and within autopilot's limits on lag and contact. */
export function isHealthyReplica(
  { Name, Offline, Current, Lag, Active }: LogReplica,
  servers: readonly ServerHealth[],
  config: AutopilotConfiguration,
): boolean {
  const isBehind = config.MaxTrailingLogs > 0 && Lag > config.MaxTrailingLogs;
  const isSilent = config.LastContactThreshold > 0 && Active > Math.max(config.LastContactThreshold, HEARD_EVERY);
  const isOnBadServer = servers.some((it) => it.Name === Name && it.Problem !== "");
  return !Offline && Current && !isBehind && !isSilent && !isOnBadServer;
}
