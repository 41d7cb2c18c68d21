// Finds faults and lag in what a NATS node reports about itself. Pure.
import type { NodeState, StreamGroup } from "@steppe/log/nats";
import { own } from "@steppe/model";
import type { NodeReport } from "./decide.ts";

/** Describes how a node lags behind its cluster. */
export interface Lag {
  readonly text: string;
  /** The last sequence of the lagging replica. It advances while the replica catches up. */
  readonly last: number;
}

/**
 * The node's streams that are neither the newest log nor one of its snapshots. A power loss can leave their replicas
 * broken for good, but no server reads them again. `current` comes from the cluster, because the node may hold no
 * replica of the newest log.
 */
export function supersededStreams({ streams }: NodeState, current: readonly StreamGroup[]): string[] {
  if (current.length === 0) return [];
  return streams.map(({ name }) => name).filter((name) => !current.some((it) => it.name === name));
}

/** Omits the named streams and their failures. A write error stays, because it stops the whole node. */
export function withoutStreams(node: NodeState, names: readonly string[]): NodeState {
  return {
    ...node,
    streams: node.streams.filter(({ name }) => !names.includes(name)),
    failures: node.failures.filter((it) => it.stream === undefined || !names.includes(it.stream) || isWriteError(it)),
  };
}

export function faultOf(node: NodeState, hasRoom: boolean, damage: string | undefined): string | undefined {
  if (!hasRoom) return "the disk is full";
  if (!hasStopped(node)) return damage ?? holeIn(node);
  const cause = node.failures.find(isWriteError) ?? node.failures[0];
  return `JetStream has stopped: ${cause?.text ?? "see the log of nats-server"}`;
}

/** After one failed write, nats-server stores nothing more until it is restarted. */
export function hasStopped({ isEnabled, failures }: NodeState): boolean {
  return !isEnabled || failures.some(isWriteError);
}

export function holeIn({ streams, failures }: NodeState): string | undefined {
  // After a power loss, a replica has holes until NATS has replayed its Raft log. If the replay never ends, the node
  // counts as stalled instead.
  if (failures.length > 0) return undefined;
  const stream = streams.find(({ missing }) => missing > 0);
  return stream && `the replica of ${stream.name} lacks ${stream.missing} records`;
}

export function lagOf(
  { failures, streams }: NodeState,
  others: ReadonlyMap<string, NodeReport | undefined>,
): Lag | undefined {
  const [failure] = failures;
  if (failure !== undefined) {
    return { text: failure.text, last: streams.find(({ name }) => name === failure.stream)?.last ?? 0 };
  }
  // Compare sequences too, because Raft still considers a replica current after its last block was truncated.
  const reports = [...others.values()].filter((it) => it?.isHealthy);
  const short = streams.find(({ name, last }) => reports.some((it) => (own(it?.streams ?? {}, name) ?? 0) > last));
  return short && { text: `the replica of ${short.name} is behind the others`, last: short.last };
}

/**
 * Finds a replica that the cluster has assigned to the node, but that the node lacks. After a power loss without syncs,
 * a node that has kept more of the metadata than the others skips their next entries, and its health check still passes.
 */
export function missingReplica(
  { streams }: NodeState,
  nodeName: string,
  current: readonly StreamGroup[] = [],
): Lag | undefined {
  const assigned = current.filter(({ members }) => members.some(({ name }) => name === nodeName));
  const missing = assigned.find(({ name }) => !streams.some((it) => it.name === name));
  return missing && { text: `the replica of ${missing.name} is missing`, last: 0 };
}

function isWriteError({ text }: { readonly text: string }): boolean {
  return text.includes("write error");
}
