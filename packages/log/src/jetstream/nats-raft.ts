/**
 * Inspects a NATS node's Raft groups and triggers early elections, through the system account.
 *
 * A follower campaigns 4 to 9 s after it last heard from its leader, and NATS has no API to campaign sooner. But a node
 * that denies its vote to a candidate with an older log campaigns within 0.8 s. So `startElection` requests votes for
 * the next term with an empty log. The vote protocol is private to NATS, so it is used only with tested versions.
 */
import { createInbox, type NatsConnection, RequestError } from "@nats-io/nats-core";
import { own } from "@steppe/model";

export const METADATA_GROUP = "_meta_";
export const EARLY_ELECTIONS_VERSION = "2.15";
const QUERY_TIMEOUT_MS = 500;

/** One node's view of a Raft group. Members appear by NATS server name, which is empty for a member never seen. */
export interface RaftView {
  readonly group: string;
  /** The node's own peer ID. */
  readonly peerId: string;
  readonly term: number;
  readonly leader: string | undefined;
  readonly members: readonly string[];
  readonly quorum: number;
  /** The index of the last entry that the node has stored; 0 if it has none. */
  readonly lastIndex: number;
}

/** As `RAFTZ` reports a group. */
interface RaftStatus {
  readonly id: string;
  readonly term: number;
  readonly leader?: string;
  readonly quorum_needed: number;
  readonly pindex: number;
  readonly peers: Readonly<Record<string, { readonly name: string }>>;
}

export function canStartElections({ info }: NatsConnection): boolean {
  return info?.version.startsWith(`${EARLY_ELECTIONS_VERSION}.`) ?? false;
}

/** The message to log when early elections are disabled. */
export function earlyElectionsOff(why: string): string {
  return `early elections are off, because ${why}: if the log's leader is lost, writes wait 4 to 9 s for NATS's own election`;
}

/**
 * The Raft groups of the connected node. `accounts` are the system account and the account that owns the streams. `slackMs`
 * extends the timeout: a node answers only between its syncs, and queries that were given up stay in its queue.
 */
export async function raftViews(system: NatsConnection, accounts: readonly string[], slackMs = 0): Promise<RaftView[]> {
  const { server_id: serverId, server_name: self = "" } = system.info ?? {};
  const viewsOf = async (account: string): Promise<RaftView[]> => {
    const body = JSON.stringify({ account });
    const reply = await system.request(`$SYS.REQ.SERVER.${serverId}.RAFTZ`, body, {
      timeout: QUERY_TIMEOUT_MS + slackMs,
    });
    const { data = {} } = reply.json<{ data?: Record<string, Record<string, RaftStatus>> }>();
    return Object.entries(own(data, account) ?? {}).map(([group, { id, term, leader, peers, ...status }]) => ({
      group,
      peerId: id,
      term,
      leader: leader === id ? self : own(peers, leader ?? "")?.name,
      members: [self, ...Object.values(peers).map(({ name }) => name)],
      quorum: status.quorum_needed,
      lastIndex: status.pindex,
    }));
  };
  return (await Promise.all(accounts.map(viewsOf))).flat();
}

/** Makes the group's members campaign. Resolves once the connected node has received the vote request. */
export async function startElection(system: NatsConnection, { group, peerId, term }: RaftView): Promise<void> {
  // Four 8-byte fields: the new term, the term and index of the candidate's last entry (both 0), the candidate's ID.
  const voteRequest = Buffer.alloc(32);
  voteRequest.writeBigUInt64LE(BigInt(term + 1));
  voteRequest.write(peerId, 24);
  system.publish(`$NRG.V.${group}`, voteRequest, { reply: createInbox() });
  await system.flush();
}

/** Never rejects. `disconnected` means that there is no route to the pinged node, as after its process has exited. */
export function pingNode(
  system: NatsConnection,
  serverId: string,
  timeoutMs: number,
): Promise<"answered" | "disconnected" | "silent"> {
  return system.request(`$SYS.REQ.SERVER.${serverId}.IDZ`, undefined, { timeout: timeoutMs }).then(
    () => "answered",
    (error: unknown) => (error instanceof RequestError && error.isNoResponders() ? "disconnected" : "silent"),
  );
}
