import type { Position, RaftGroup, SyncTimer } from "@steppe/log";

/** The NATS nodes of a region whose servers run NATS themselves. `serverOfNode` maps a node's name to its server. */
export interface LogPeers {
  /** The Raft groups: metadata first, then the log and its snapshots. Rejects while NATS has no leader for them. */
  groups(): Promise<readonly RaftGroup[]>;
  /** The names of the running nodes. */
  live(): ReadonlySet<string>;
  /**
   * Whether this server holds a read lease from the server of each of these nodes: that server's promise not to start a
   * NATS election for a short time.
   */
  holdsReadLeases(nodes: readonly string[]): boolean;
  /**
   * How many servers must offer their journals before a lost log is rebuilt from the most advanced journal, which ends
   * at `best`. Undefined unless the NATS cluster has been reset as a repair.
   */
  journalsNeeded(best: Position): number | undefined;
  /** Times the syncs of this server's NATS node. */
  readonly syncs: SyncTimer;
  /** The sync time that the node's server last reported; 0 if it reported none. */
  syncMsOf(node: string): number;
  /** Starts handing the Raft groups that this server's node leads to one of `servers`, unless that is under way. */
  transferLeadership(servers: readonly string[]): void;
  /** The version of this server's nats-server, such as `2.15.1`. */
  version(): string;
  /** Syncs to disk everything that this server's NATS node has written so far. */
  syncStore(): Promise<void>;
  /** Why this server's node cannot be relied on for a quorum right now. Never rejects. */
  problem(): Promise<string | undefined>;
  /** Removes a NATS node, given its name, its server's name or its peer ID. Resolves with false if there is none. */
  removePeer(name: string): Promise<boolean>;
  setReplicas(stream: string, count: number): Promise<void>;
}
