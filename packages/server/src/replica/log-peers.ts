import type { Position, RaftGroup } from "@steppe/log";

/** The NATS nodes of a region whose servers run them. Nodes are named as NATS names them; see `serverOfNode`. */
export interface LogPeers {
  /** The metadata group, then the groups of the log and its snapshots. Rejects while NATS has no leader for them. */
  groups(): Promise<readonly RaftGroup[]>;
  /** The names of the running nodes. */
  live(): ReadonlySet<string>;
  /** Whether this server holds a read lease from the server of each of these nodes. */
  holdsReadLeases(nodes: readonly string[]): boolean;
  /** How many journals a rebuild from `best` needs, if the nodes have been reset and know where the log ended. */
  journalsNeeded(best: Position): number | undefined;
  /** Makes all that this server's node has written so far durable. */
  syncStore(): Promise<void>;
  /** Why this server's node cannot be relied on for a quorum right now. Never rejects. */
  problem(): Promise<string | undefined>;
  /** By the name of the node or of its server, or by its peer ID. False when there is no such node. */
  removePeer(name: string): Promise<boolean>;
  setReplicas(stream: string, count: number): Promise<void>;
}
