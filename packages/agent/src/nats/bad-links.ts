/**
 * Moves leadership away from a NATS node with a bad link.
 *
 * A follower that cannot hear its leader campaigns after 4 to 9 s, and NATS has no pre-vote: through a third node, the campaign
 * deposes the leader, and nobody leads for another 4 to 9 s. So the leader steps down sooner, in favour of a node that reaches
 * both. The follower's server then serves again too, which it cannot without a direct route to the leader.
 */
import type { Logger } from "@steppe/model";

/** A server that is lost to all must not look like a bad link, although the others notice the loss a moment apart. */
const CONFIRMING_ROUNDS = 5;

export interface BadLinksNeeds {
  readonly logger: Logger;
  /** Of each group that this server's node leads. Resolves with the names of the groups that had such a member. */
  transferLeadership(candidates: readonly string[]): Promise<string[]>;
}

export class BadLinks {
  readonly #needs: BadLinksNeeds;
  #rounds = 0;
  #isTransferring = false;

  constructor(needs: BadLinksNeeds) {
    this.#needs = needs;
  }

  /**
   * `reached`: has each node that this server reaches, its own included; for the others, also whom they reach. A candidate
   * reaches all of the first and more, so leadership never moves back. Never rejects.
   */
  async round(reached: ReadonlyMap<string, readonly string[]>): Promise<void> {
    const { logger, transferLeadership } = this.#needs;
    const own = [...reached.keys()];
    const isBetter = (its: readonly string[]): boolean =>
      its.length > own.length && own.every((it) => its.includes(it));
    const candidates = own.filter((node) => isBetter(reached.get(node) ?? []));
    // Counted down and not reset: on a busy machine, some rounds have no answers at all.
    this.#rounds =
      candidates.length > 0 ? Math.min(this.#rounds + 1, CONFIRMING_ROUNDS) : Math.max(this.#rounds - 1, 0);
    if (this.#rounds < CONFIRMING_ROUNDS || this.#isTransferring) return;
    this.#isTransferring = true;
    try {
      const groups = await transferLeadership(candidates);
      const unreached = reached.get(candidates[0] ?? "")?.filter((node) => !reached.has(node));
      if (groups.length > 0)
        logger.warn({ groups, unreached }, "a link to another server is bad; transferred leadership");
    } catch (err) {
      logger.debug({ err }, "cannot transfer NATS leadership now");
    }
    this.#isTransferring = false;
  }
}
