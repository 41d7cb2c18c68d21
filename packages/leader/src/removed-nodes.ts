// Purges the nodes of machines that were removed from the installation, so that their allocations are replaced at once,
// whatever their `disconnect` blocks say. It compares the state with the roster, so it also purges a node that a restored
// snapshot has brought back. As after any purge, a singleton's lease must lapse before the job runs elsewhere.

import { Alarm, RETRY_MS } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { OnApplied, Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";

/** The machines that were removed. A machine's ID is that of its node. */
export interface Removals {
  has(id: string): boolean;
  /** Calls `listener` after each removal. Returns a function that unsubscribes. */
  onRemoval(listener: () => void): () => void;
}

export interface RemovedNodeDeps {
  readonly removals: Removals;
  readonly view: Pick<StateView, "nodes">;
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Runs for one term, until the signal aborts. */
export async function purgeRemovedNodes(deps: RemovedNodeDeps, signal: AbortSignal): Promise<void> {
  const { removals, view, propose, onApplied, clock, logger } = deps;
  const alarm = new Alarm();
  const subscriptions = [
    removals.onRemoval(() => alarm.ring()),
    // A server that has not heard of the removal yet may register the node.
    onApplied(({ changes }) => {
      for (const id of changes.nodes) if (removals.has(id)) alarm.ring();
    }),
  ];
  while (!signal.aborted) {
    const NodeIDs = [...view.nodes.slotOf.keys()].filter((id) => removals.has(id));
    if (NodeIDs.length > 0) {
      try {
        const { Refusal } = await propose({ $case: "DeregisterNodes", value: { NodeIDs } }, { signal });
        if (Refusal === undefined) logger.info({ nodes: NodeIDs }, "the nodes of removed machines were purged");
      } catch (err) {
        if (!signal.aborted) logger.warn({ err }, "purging the nodes of removed machines failed; trying again");
      }
    }
    await alarm.wait(clock, NodeIDs.length > 0 ? RETRY_MS : Number.POSITIVE_INFINITY, signal);
  }
  for (const unsubscribe of subscriptions) unsubscribe();
}
