import { isTerminalEvaluation } from "@steppe/model";
import type { Evaluation } from "@steppe/proto";
import { BlockedEvaluations } from "./blocked.ts";
import { AFTER_NEWER, canceled } from "./closing.ts";
import { DelayedEvaluations, notBeforeNs } from "./delayed.ts";
import { EvaluationQueue, type QueueLimits } from "./queue.ts";

/**
 * All open evaluations of a region, each in one of three places: deliverable (`queue`), waiting for a time (`delayed`),
 * or waiting for capacity (`blocked`). Does no I/O: the caller passes in changes from the log, and collects the
 * evaluations that the leader must write.
 */
export class OpenEvaluations {
  readonly queue: EvaluationQueue;
  readonly delayed: DelayedEvaluations = new DelayedEvaluations();
  readonly blocked: BlockedEvaluations;

  /**
   * `unwatchedUntil` is the last log index at which capacity may have been freed before this object existed. An
   * evaluation that was blocked on an older state is retried.
   */
  constructor(limits: QueueLimits, unwatchedUntil: number) {
    this.queue = new EvaluationQueue(limits);
    this.blocked = new BlockedEvaluations(unwatchedUntil);
  }

  /** Files a new or updated evaluation in the place that its status calls for, or drops it if it has ended. */
  take(evaluation: Evaluation, wallNs: number): void {
    if (isTerminalEvaluation(evaluation)) this.#close(evaluation);
    else if (evaluation.Status === "blocked") this.#block(evaluation);
    else if (notBeforeNs(evaluation) > wallNs) this.delayed.add(evaluation);
    else this.queue.enqueue(evaluation);
  }

  /** Unblocks the evaluations that could use these node classes, which gained capacity at `index`. */
  freed(classes: Iterable<string>, index: number): void {
    for (const evaluation of this.blocked.freed(classes, index)) this.queue.enqueue(evaluation);
  }

  retryConflicted(): void {
    for (const evaluation of this.blocked.conflicted()) this.queue.enqueue(evaluation);
  }

  advance(nowMs: number, wallNs: number): void {
    for (const evaluation of this.delayed.takeDue(wallNs)) this.queue.enqueue(evaluation);
    this.queue.advance(nowMs);
  }

  /** Returns the evaluations superseded since the last call, marked as canceled, for the caller to write to the log. */
  takeCanceled(): Evaluation[] {
    return this.queue.takeSuperseded().map((evaluation) => canceled(evaluation, AFTER_NEWER));
  }

  #close(evaluation: Evaluation): void {
    this.delayed.remove(evaluation.ID);
    this.blocked.remove(evaluation);
    this.queue.settle(evaluation.ID);
  }

  #block(evaluation: Evaluation): void {
    this.queue.settle(evaluation.ID);
    if (this.blocked.block(evaluation) === "missed") this.queue.enqueue(evaluation);
  }
}
