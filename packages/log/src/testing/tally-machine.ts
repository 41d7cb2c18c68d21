import { type Entry, Outcome } from "@steppe/proto";
import type { AppliedEntry, StateMachine } from "../applier/applier.ts";

/**
 * A minimal state machine that deduplicates like the real one: a repeated request ID gets the first outcome. An entry's
 * changes are the request IDs that took effect.
 */
export class TallyMachine implements StateMachine<readonly string[]> {
  index: number;
  /** Request IDs in the order in which they took effect. */
  readonly counted: string[] = [];
  readonly #outcomes = new Map<string, Outcome>();

  constructor(index = 0) {
    this.index = index;
  }

  apply(index: number, entry: Entry): AppliedEntry<readonly string[]> {
    this.index = index;
    const changes: string[] = [];
    const outcomes = entry.Commands.map(({ RequestID }) => {
      let outcome = this.#outcomes.get(RequestID);
      if (outcome === undefined) {
        outcome = Outcome.create({ Index: index });
        this.#outcomes.set(RequestID, outcome);
        this.counted.push(RequestID);
        changes.push(RequestID);
      }
      return outcome;
    });
    return { entry, outcomes, changes };
  }
}
