import type { Position, RaftGroup } from "@steppe/log";

/** The NATS nodes of a region whose servers run NATS themselves. `serverOfNode` maps a node's name to its server. */
export interface LogPeers {
  /** The Raft groups: metadata first, then the log and its snapshots. Rejects while NATS has no leader for them. */
  groups(): Promise<readonly RaftGroup[]>;
  /** The names of the running nodes. */
  live(): ReadonlySet<string>;
  /** Whether this server holds a read lease from the server of each of these nodes. */
  holdsReadLeases(nodes: readonly string[]): boolean;
  /**
   * How many servers' journals a rebuild from position `best` needs. Undefined unless the NATS nodes have been reset
   * and know where the log ended.
   */
  journalsNeeded(best: Position): number | undefined;
  /** Syncs to disk everything that this server's NATS node has written so far. */
  syncStore(): Promise<void>;
  /** Why this server's node cannot be relied on for a quorum right now. Never rejects. */
  problem(): Promise<string | undefined>;
  /** Removes a NATS node, given its name, its server's name or its peer ID. Resolves with false if there is none. */
  removePeer(name: string): Promise<boolean>;
  setReplicas(stream: string, count: number): Promise<void>;
}
