/**
 * The Raft groups of a NATS node, through its system account.
 *
 * A follower campaigns 4 to 9 s after it last heard from its leader, and NATS has no request to do so sooner. But a node that
 * refuses its vote to a candidate with an older log campaigns within 0.8 s. So `startElection` asks for votes in the next
 * term with an empty log. That protocol is private, and used only with the versions that the tests run on.
 */
import { createInbox, type NatsConnection, RequestError } from "@nats-io/nats-core";
import { own } from "@steppe/model";

export const METADATA_GROUP = "_meta_";
export const EARLY_ELECTIONS_VERSION = "2.15";
const ASK_MS = 500;

/** One node's view of a group. Nodes are named as NATS names them; the name of one that it has never seen is empty. */
export interface RaftView {
  readonly group: string;
  /** The node's own peer ID. */
  readonly peerId: string;
  readonly term: number;
  readonly leader: string | undefined;
  readonly members: readonly string[];
  readonly quorum: number;
  readonly hasEntries: boolean;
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

/** For the log. */
export function earlyElectionsOff(why: string): string {
  return `early elections are off, because ${why}: if the log's leader is lost, writes wait 4 to 9 s for NATS's own election`;
}

/** The groups of the connection's own node. `accounts`: the system account, and the one that has the streams. */
export async function raftViews(system: NatsConnection, accounts: readonly string[]): Promise<RaftView[]> {
  const { server_id: serverId, server_name: self = "" } = system.info ?? {};
  const viewsOf = async (account: string): Promise<RaftView[]> => {
    const body = JSON.stringify({ account });
    const reply = await system.request(`$SYS.REQ.SERVER.${serverId}.RAFTZ`, body, { timeout: ASK_MS });
    const { data = {} } = reply.json<{ data?: Record<string, Record<string, RaftStatus>> }>();
    return Object.entries(own(data, account) ?? {}).map(([group, { id, term, leader, peers, ...status }]) => ({
      group,
      peerId: id,
      term,
      leader: leader === id ? self : own(peers, leader ?? "")?.name,
      members: [self, ...Object.values(peers).map(({ name }) => name)],
      quorum: status.quorum_needed,
      hasEntries: status.pindex > 0,
    }));
  };
  return (await Promise.all(accounts.map(viewsOf))).flat();
}

/** Has the group's members campaign. Resolves once the connection's own node has the request. */
export async function startElection(system: NatsConnection, { group, peerId, term }: RaftView): Promise<void> {
  // The term, the term and index of the candidate's last entry, and its ID.
  const voteRequest = Buffer.alloc(32);
  voteRequest.writeBigUInt64LE(BigInt(term + 1));
  voteRequest.write(peerId, 24);
  system.publish(`$NRG.V.${group}`, voteRequest, { reply: createInbox() });
  await system.flush();
}

/** `disconnected`: the connection's own node has no route to it, as when its process has ended. Never rejects. */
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
