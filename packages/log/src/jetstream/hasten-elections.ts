/**
 * A Raft node that was cut off campaigns only every 4 to 9 s, so the network is back long before there is a leader. NATS has
 * no request for a campaign. But a node that refuses its vote to a candidate with an older log campaigns within 0.8 s, so this
 * asks for votes in the next term with an empty log.
 *
 * It does so only for groups in which the connection's own node is a candidate already, and could start that term at any
 * moment. No leader has then heard from all its followers of late, so none is trusted for reads (`stream-leader.ts`).
 * The protocol is private, and used only with the versions that the tests run on.
 */
import { createInbox, type NatsConnection } from "@nats-io/nats-core";
import { isAtLeast, own } from "@steppe/model";

const ASK_MS = 500;

/** By account, then by group. */
type RaftStatus = Record<string, Record<string, { id: string; state: string; term: number; pindex: number }>>;

/** `accounts`: the system account, and the one that has the streams. */
export async function hastenElections(system: NatsConnection, accounts: readonly string[]): Promise<void> {
  const { version = "", server_id: server } = system.info ?? {};
  if (!isAtLeast(version, "2.15") || isAtLeast(version, "2.16")) return;
  for (const account of accounts) {
    const reply = await system.request(`$SYS.REQ.SERVER.${server}.RAFTZ`, JSON.stringify({ account }), {
      timeout: ASK_MS,
    });
    const groups = own(reply.json<{ data?: RaftStatus }>().data ?? {}, account) ?? {};
    for (const [group, { id, state, term, pindex }] of Object.entries(groups)) {
      // Nodes whose logs are empty too would grant the vote.
      if (state !== "CANDIDATE" || pindex === 0) continue;
      // The term, the term and index of the candidate's last entry, and its ID.
      const voteRequest = Buffer.alloc(32);
      voteRequest.writeBigUInt64LE(BigInt(term + 1));
      voteRequest.write(id, 24);
      system.publish(`$NRG.V.${group}`, voteRequest, { reply: createInbox() });
    }
  }
}
