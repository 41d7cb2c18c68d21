/**
 * Autopilot keeps the NATS cluster's members and replica counts in step with the region's servers. The decisions are
 * pure, and make one change at a time, as Raft requires.
 *
 * 1. A NATS node is removed if its server has left, runs under another node name, or (with `CleanupDeadServers`) is
 *    dead. NATS then moves the node's replicas to a spare: a running node that holds no replica of the log.
 * 2. Removing dead servers never shrinks the region below `bootstrap_expect`, and removing servers that have left never
 *    shrinks it below three. The smaller region would tolerate no more failures than it does with those servers merely
 *    missing, and the removed servers could not simply rejoin.
 * 3. A region of five or more servers keeps five replicas.
 */
import { type RaftGroup, REPLICAS_MAX, serverOfNode } from "@steppe/log";
import { MILLISECOND } from "@steppe/model";
import type { AutopilotConfiguration } from "@steppe/proto";

/**
 * A server counts as dead after being down for this long, which is longer than a restart takes. There is no wait if a
 * running server without a log replica can take over the down server's replica.
 */
export const DEAD_MS = 20_000;

export interface AutopilotView {
  readonly config: AutopilotConfiguration;
  /** The configured number of servers, `bootstrap_expect`. */
  readonly expected: number;
  /** The result of `LogPeers.groups`: NATS's metadata group first, then the streams' groups. */
  readonly groups: readonly RaftGroup[];
  /** How long each member of the metadata group has been down, by node name. Running members are absent. */
  readonly downMs: ReadonlyMap<string, number>;
  /** Servers that have left on purpose, or were forced to. */
  readonly departed: ReadonlySet<string>;
  /** How long the set of members, and which of them are running, has been unchanged. */
  readonly stableMs: number;
}

export type AutopilotStep =
  | { readonly kind: "remove"; readonly node: string }
  | { readonly kind: "set-replicas"; readonly stream: string; readonly count: number };

export function decideAutopilot(view: AutopilotView): AutopilotStep | undefined {
  const [metadata, ...streams] = view.groups;
  const members = metadata?.members.map(({ name }) => name) ?? [];
  const running = members.filter((name) => !view.downMs.has(name));
  const node = members.find((name) => view.downMs.has(name) && isRemovable(name, running, view));
  if (node !== undefined) return { kind: "remove", node };

  const count = replicasFor(members.length, view.expected);
  const isStable = view.downMs.size === 0 && view.stableMs * MILLISECOND >= view.config.ServerStabilizationTime;
  // Never shrink a stream below three replicas: after an operator's `raft remove-peer`, a region has two servers only
  // until the replacement server joins.
  const stream = streams.find(({ size }) => (size > members.length && count >= 3) || (size < count && isStable));
  return stream && { kind: "set-replicas", stream: stream.name, count };
}

function isRemovable(node: string, running: readonly string[], view: AutopilotView): boolean {
  const { config, expected, groups, downMs, departed } = view;
  const server = serverOfNode(node);
  if (running.some((it) => serverOfNode(it) === server)) return true;
  if (departed.has(server)) return running.length >= Math.min(expected, 3);
  if (!config.CleanupDeadServers || running.length < Math.max(expected, config.MinQuorum)) return false;
  const holders = groups[1]?.members.map(({ name }) => name) ?? [];
  const canHandOver = holders.includes(node) && running.some((it) => !holders.includes(it));
  return canHandOver || (downMs.get(node) ?? 0) >= DEAD_MS;
}

/** Four replicas tolerate no more failures than three, so four are used only if `bootstrap_expect` is 4. */
function replicasFor(members: number, expected: number): number {
  return members >= REPLICAS_MAX ? REPLICAS_MAX : Math.min(members, Math.max(3, expected));
}
