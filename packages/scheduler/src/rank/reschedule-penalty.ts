import type { Scorer } from "./scorer.ts";

/** Penalises the nodes on which the rescheduled allocation or its predecessors failed. */
export class ReschedulePenalty implements Scorer {
  readonly name = "node-reschedule-penalty";
  /** The penalised slots, set for one placement at a time. Nearly always empty. */
  slots: readonly number[] = NONE;

  get isSilent(): boolean {
    return this.slots.length === 0;
  }

  score(slot: number): number {
    return this.slots.length > 0 && this.slots.includes(slot) ? -1 : Number.NaN;
  }
}

export const NONE: readonly number[] = [];
