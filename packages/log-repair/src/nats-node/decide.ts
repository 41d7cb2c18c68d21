/**
 * How a server repairs its NATS node. Pure. The remedies, from the mildest:
 *
 * 1. Restart nats-server: after a write error, and when it is stalled.
 * 2. Reset the node, which empties its store and copies the log from the other nodes: when its store is damaged, or a
 *    restart has not helped. This waits until the other nodes are a healthy majority of every Raft group. Until then
 *    the node avoids leading, so that nobody reads from it.
 * 3. Reset the cluster: when so many nodes need a reset that there is no such majority. The servers then rebuild the
 *    log from their journals. An acknowledged write may be in a single journal, so this needs the journals of all
 *    members, or a majority of the log's replicas that know their last entry (`witnesses.ts`), or an operator's request
 *    for a rebuild.
 *
 * A reset of the cluster increments its generation number, and every node adopts the highest generation that it hears
 * of. Two servers that decide on a reset at once therefore arrive at the same generation.
 */

import { type RaftGroup, REPLICAS_MAX } from "@steppe/log";
import { majorityOf } from "@steppe/model/arithmetic";
import type { KnownReplica } from "./replica-record.ts";
import { hasWitnesses } from "./witnesses.ts";

/** The status that a NATS node's server announces to the other servers. */
export interface NodeReport {
  readonly generation: number;
  readonly isHealthy: boolean;
  readonly needsReset: boolean;
  readonly hasRoom: boolean;
  /** Whether the node's server has a journal: its own copy of log entries, on disk outside NATS. */
  readonly hasJournal: boolean;
  /** The last sequence in this node's replica of each stream, by stream name. */
  readonly streams: Readonly<Record<string, number>>;
  /** The node's replica of the log. Undefined if the node holds none. */
  readonly replica?: KnownReplica | undefined;
}

export interface RepairView {
  /** The name of this server's NATS node. */
  readonly name: string;
  readonly own: NodeReport;
  /** The connected nodes by name. Undefined for one whose server has sent no report. */
  readonly others: ReadonlyMap<string, NodeReport | undefined>;
  /** The Raft groups: metadata first, then the log and its snapshots. Undefined while NATS cannot report them. */
  readonly groups: readonly RaftGroup[] | undefined;
  /** The expected number of servers (`bootstrap_expect`). */
  readonly expected: number;
  /** The number of members of the metadata group. */
  readonly clusterSize: number;
  readonly needsRestart: boolean;
  /** Restarts of nats-server since the node was last healthy or reset. */
  readonly restarts: number;
  /** Whether the other servers have had time to learn that this node needs a reset, which empties its store. */
  readonly isResetAnnounced: boolean;
  /** This node has been removed from the NATS cluster's metadata group. */
  readonly isRemoved: boolean;
  /**
   * An operator has run `operator log rebuild` on this server, and NATS has been unable to report its Raft groups for
   * longer than an election takes.
   */
  readonly isRebuildAsked: boolean;
}

export type Repair =
  | { readonly kind: "none" | "restart" | "step-down" | "reset-node" | "rejoin" }
  | { readonly kind: "follow-reset"; readonly generation: number }
  /** `isLossless`: every server has its own on-disk copy of the log, so they rebuild the log without an operator. */
  | { readonly kind: "reset-cluster"; readonly isLossless: boolean };

const RESTARTS_MAX = 3;

export function decideRepair(view: RepairView): Repair {
  const { own, others } = view;
  if (!own.hasRoom) return { kind: "none" };
  const generation = Math.max(...[...others.values()].map((it) => it?.generation ?? 0));
  if (generation > own.generation) return { kind: "follow-reset", generation };
  if (view.isRemoved) return { kind: "rejoin" };
  const reset = clusterReset(view);
  if (reset !== undefined) return reset;
  // A node whose JetStream keeps stopping cannot check that its peers are healthy before it empties its store. So it is
  // reset only if its server has a journal, which survives the reset.
  if (view.needsRestart) return { kind: view.restarts >= RESTARTS_MAX && own.hasJournal ? "reset-node" : "restart" };
  if (!own.needsReset) return { kind: "none" };
  if (view.isResetAnnounced && view.groups?.every((group) => worksWithoutThisNode(group, view))) {
    return { kind: "reset-node" };
  }
  const log = view.groups?.[1];
  const hasSuccessor = log && currentPeers(log, view).some((it) => it?.needsReset !== true);
  return { kind: hasSuccessor ? "step-down" : "none" };
}

function worksWithoutThisNode(group: RaftGroup, view: RepairView): boolean {
  const healthy = currentPeers(group, view).filter((it) => it?.isHealthy !== false);
  return healthy.length >= majorityOf(Math.max(group.size, group.members.length));
}

function currentPeers({ members }: RaftGroup, { others }: RepairView): (NodeReport | undefined)[] {
  return members.filter(({ name, current }) => current && others.has(name)).map(({ name }) => others.get(name));
}

function clusterReset(view: RepairView): Repair | undefined {
  const { own, others, expected, clusterSize } = view;
  const nodes = [own, ...others.values()].filter((it) => it?.hasRoom && it.generation === own.generation);
  if (nodes.length <= others.size || nodes.length < Math.min(expected, REPLICAS_MAX)) return undefined;
  const needed = Math.max(expected, clusterSize);
  const hasAllJournals = nodes.filter((it) => it?.hasJournal).length >= needed;
  const isEmpty =
    nodes.length >= needed && nodes.every((it) => Object.values(it?.streams ?? {}).every((last) => last === 0));
  const isBeyondRepair = nodes.filter((it) => !it?.needsReset).length < majorityOf(nodes.length);
  // Witnesses make up for servers without a journal only if the log is down. A working log has entries that no journal
  // has yet, for which the rebuild from the journals would wait.
  const isWitnessed = view.groups === undefined && hasWitnesses(new Map(others).set(view.name, own), expected);
  const isSafe = hasAllJournals || isEmpty || isWitnessed;
  const isDue = own.needsReset && view.isResetAnnounced && isBeyondRepair && isSafe;
  if (!isDue && !(view.isRebuildAsked && own.hasJournal)) return undefined;
  return { kind: "reset-cluster", isLossless: hasAllJournals };
}
