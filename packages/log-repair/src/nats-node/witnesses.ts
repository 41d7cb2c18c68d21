/**
 * When a region's lost log can be rebuilt from its servers' journals, although some servers are absent. Pure.
 *
 * An acknowledged write may be in a single journal, but it was also in a majority of the log's replicas. A witness is a
 * NATS node that has recorded the last stream sequence number of its replica. If a majority of the replicas are
 * witnesses, the write is at or before the highest of their last sequences. A journal that reaches that far has every
 * acknowledged write.
 *
 * That fails in two cases, which nothing can report: NATS did not sync and has lost power, or the replicas had just
 * moved to two machines that were then both lost.
 */
import type { Position } from "@steppe/log";
import { majorityOf } from "@steppe/model/arithmetic";
import type { NodeReport } from "./decide.ts";
import { UNKNOWN_END } from "./replica-end.ts";
import type { KnownReplica } from "./replica-record.ts";

/** The status reports of the connected NATS nodes, this server's included, by node name. */
type Nodes = ReadonlyMap<string, NodeReport | undefined>;
type Replica = KnownReplica & { readonly name: string; readonly node: NodeReport };

/**
 * Whether, after a reset of the NATS cluster has emptied every node's store, a majority of the log's replicas would
 * still have a record of their last sequence number.
 */
export function hasWitnesses(nodes: Nodes, expected: number): boolean {
  return witnessedEnd(newestReplicas(nodes), expected, ({ node }) => node.hasJournal) !== undefined;
}

/**
 * How many servers' journals a rebuild of the log needs after a reset of the NATS cluster, given the position of the
 * most advanced journal; undefined if there was no reset. A replica's recorded last sequence counts only if its node
 * has been reset, since any other node may still confirm writes.
 */
export function journalsNeeded(nodes: Nodes, expected: number, { identity, last }: Position): number | undefined {
  const replicas = newestReplicas(nodes);
  const isReset = ({ node, generation }: Replica) => node.generation > generation;
  if (identity === undefined || !replicas.some(isReset)) return undefined;
  const end = witnessedEnd(replicas, expected, isReset) ?? UNKNOWN_END;
  const isComplete = identity.epoch === replicas[0]?.epoch && last - identity.base >= end;
  // Still wait for the journal of every server whose NATS node is connected: after a power loss, a journal may be ahead
  // of every replica.
  if (isComplete) return [...nodes.values()].filter((it) => it?.hasJournal !== false).length;
  return Math.max(expected, ...replicas.map(({ clusterSize }) => clusterSize));
}

function newestReplicas(nodes: Nodes): Replica[] {
  const replicas = [...nodes].flatMap(([name, node]) => (node?.replica ? [{ ...node.replica, name, node }] : []));
  const epoch = Math.max(...replicas.map((it) => it.epoch));
  return replicas.filter((it) => it.epoch === epoch);
}

/**
 * How far the log reached: the highest last sequence number among the witnesses (the replicas that recorded theirs and
 * pass `counts`), or undefined if the witnesses are not a majority. Membership may have been changing, so they must be
 * a majority of every member list that a node recorded.
 */
function witnessedEnd(
  replicas: readonly Replica[],
  expected: number,
  counts: (it: Replica) => boolean,
): number | undefined {
  const witnesses = replicas.filter((it) => counts(it) && (it.end ?? UNKNOWN_END) < UNKNOWN_END);
  const isMajority = ({ members }: Replica) =>
    witnesses.filter(({ name }) => members.includes(name)).length >= majorityOf(Math.max(members.length, expected));
  if (replicas.length === 0 || !replicas.every(isMajority)) return undefined;
  return Math.max(...witnesses.map(({ end = 0 }) => end));
}
