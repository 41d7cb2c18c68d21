/**
 * Moves leadership away from a NATS node with a bad link. Pure.
 *
 * A follower that cannot hear its leader campaigns after 4 to 9 s, and NATS has no pre-vote: the campaign's higher term
 * reaches the leader through a third node and deposes it, and nobody leads for another 4 to 9 s. So the leader steps
 * down sooner, in favour of a node that reaches both the leader and that follower. The follower's Steppe server can
 * then serve again too: it needs a direct route from its NATS node to the leader.
 */

/**
 * The rounds of pings (`ROUND_MS` in `election-rules.ts`) before a link counts as bad. Servers notice a crash at
 * different times, which briefly looks like a bad link.
 */
const CONFIRMING_ROUNDS = 5;

export interface Transfer {
  readonly candidates: readonly string[];
  /** The NATS nodes that the first candidate for leadership reaches, and this server does not. */
  readonly unreached: readonly string[];
}

/**
 * Evaluates one round. `before` is the `rounds` that the previous call returned. The keys of `reached` are the nodes
 * that this server reaches, including its own; each other node's value lists the nodes that it reaches.
 * A candidate reaches every node that this server does and at least one more, so leadership never moves back.
 */
export function judgeLinks(
  before: number,
  reached: ReadonlyMap<string, readonly string[]>,
): { readonly rounds: number; readonly transfer?: Transfer } {
  const own = [...reached.keys()];
  const isBetter = (its: readonly string[]): boolean => its.length > own.length && own.every((it) => its.includes(it));
  const candidates = own.filter((node) => isBetter(reached.get(node) ?? []));
  // A round without a candidate decrements `rounds` instead of resetting it, because on a busy machine some rounds get
  // no responses at all.
  const rounds = candidates.length > 0 ? Math.min(before + 1, CONFIRMING_ROUNDS) : Math.max(before - 1, 0);
  if (rounds < CONFIRMING_ROUNDS) return { rounds };
  const unreached = reached.get(candidates[0] ?? "")?.filter((node) => !reached.has(node)) ?? [];
  return { rounds, transfer: { candidates, unreached } };
}
