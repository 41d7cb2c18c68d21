/**
 * When the log can be rebuilt without the journals of absent servers. Pure.
 *
 * An acknowledged write may be in a single journal, but it was also in a majority of the log's replicas. So if a majority of
 * the replicas are witnesses, which know where they ended, the write is at or before the last of those ends. A journal that
 * reaches that far has every acknowledged write.
 */
import type { Position } from "@steppe/log";
import { majorityOf } from "@steppe/model/arithmetic";
import type { NodeReport } from "./decide.ts";
import { UNKNOWN_END } from "./replica-end.ts";
import type { KnownReplica } from "./replica-record.ts";

/** The connected nodes by name, this one included. */
type Nodes = ReadonlyMap<string, NodeReport | undefined>;
type Replica = KnownReplica & { readonly name: string; readonly node: NodeReport };

/** Whether a reset of the cluster would leave a majority of witnesses. */
export function hasWitnesses(nodes: Nodes, expected: number): boolean {
  return witnessedEnd(newestReplicas(nodes), expected, ({ node }) => node.hasJournal) !== undefined;
}

/**
 * How many journals a rebuild from `best` needs after a reset of the cluster; undefined without a reset. Only a node that has
 * been reset is a witness here, since any other may still confirm writes.
 */
export function journalsNeeded(nodes: Nodes, expected: number, { identity, last }: Position): number | undefined {
  const replicas = newestReplicas(nodes);
  const isReset = ({ node, generation }: Replica) => node.generation > generation;
  if (identity === undefined || !replicas.some(isReset)) return undefined;
  const end = witnessedEnd(replicas, expected, isReset) ?? UNKNOWN_END;
  const isComplete = identity.epoch === replicas[0]?.epoch && last - identity.base >= end;
  // Wait for the journals of all connected nodes: after a power loss, a journal may be ahead of every replica.
  if (isComplete) return [...nodes.values()].filter((it) => it?.hasJournal !== false).length;
  return Math.max(expected, ...replicas.map(({ clusterSize }) => clusterSize));
}

function newestReplicas(nodes: Nodes): Replica[] {
  const replicas = [...nodes].flatMap(([name, node]) => (node?.replica ? [{ ...node.replica, name, node }] : []));
  const epoch = Math.max(...replicas.map((it) => it.epoch));
  return replicas.filter((it) => it.epoch === epoch);
}

/**
 * The highest end among the witnesses, or undefined if they are not a majority. Membership may have been changing, so
 * they must be a majority of every member list that a node recorded.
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
