/**
 * Autopilot: keeps NATS's members and the number of replicas in step with the servers that there are. Pure. It makes one
 * change at a time, as Raft requires.
 *
 * 1. A node that is gone is removed, and NATS moves its replicas to a spare. Gone means that its server has left, or runs
 *    under another node name; or, with `CleanupDeadServers`, that it is dead.
 * 2. Dead servers never shrink the region below `bootstrap_expect`, and servers that leave not below three: with fewer, the
 *    region would tolerate no more failures than it does with them missing, and could not take them back as they are.
 * 3. A region of five or more keeps five replicas.
 */
import { type RaftGroup, serverOfNode } from "@steppe/log";
import { MILLISECOND } from "@steppe/model";
import type { AutopilotConfiguration } from "@steppe/proto";
import { REPLICAS_MAX } from "./health.ts";

/** Longer than a restart takes. A server whose replica a spare can take over is not waited for. */
export const DEAD_MS = 20_000;

export interface AutopilotView {
  readonly config: AutopilotConfiguration;
  /** `bootstrap_expect`. */
  readonly expected: number;
  /** As from `LogPeers.groups`. */
  readonly groups: readonly RaftGroup[];
  /** Members of the metadata group that do not run, and for how long that has been so. */
  readonly downMs: ReadonlyMap<string, number>;
  /** Servers that have left on purpose, or were forced to. */
  readonly departed: ReadonlySet<string>;
  /** For how long the members have been the same, and all running. */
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
  // A region of two is what `remove-peer` leaves until the replacement joins.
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

/** Four replicas tolerate no more than three, so there are four only where `bootstrap_expect` asks for them. */
function replicasFor(members: number, expected: number): number {
  return members >= REPLICAS_MAX ? REPLICAS_MAX : Math.min(members, Math.max(3, expected));
}
