/**
 * The NATS account for the servers' announcements. It stays the same when the NATS cluster is reset (see `accountsOf`).
 * Until the first reset (generation 0), it is also the system account.
 */
export const PEER_ACCOUNT = "SYSTEM";

/**
 * Each reset of the NATS cluster, which empties all nodes' stores to repair it, starts a new generation, with its own
 * accounts. Raft runs in the system account, so a node with an old store cannot take part in a cluster that has been
 * reset.
 */
export function accountsOf(generation: number): [system: string, streams: string] {
  const suffix = generation === 0 ? "" : `-${generation}`;
  return [PEER_ACCOUNT + suffix, `STEPPE${suffix}`];
}
