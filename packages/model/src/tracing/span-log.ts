// Logs spans that have ended, at a limited rate.
import type { Span } from "@steppe/proto";
import type { Clock, Logger } from "../machine/clock.ts";
import { MILLISECOND } from "../time.ts";

export const LINES_PER_SECOND = 10;
export const LINES_BURST = 200;

export class SpanLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The time at which all lines so far would have been written at `LINES_PER_SECOND`. */
  #linesDueMs = Number.NEGATIVE_INFINITY;
  #linesSkipped = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  write(span: Span): void {
    const nowMs = this.#clock.monotonicMs();
    const dueMs = Math.max(this.#linesDueMs, nowMs) + 1000 / LINES_PER_SECOND;
    if (dueMs > nowMs + (LINES_BURST * 1000) / LINES_PER_SECOND) {
      this.#linesSkipped++;
      return;
    }
    this.#linesDueMs = dueMs;
    // Only the step's name is in the message. Text of users is in fields, where pino escapes it.
    const fields = {
      trace: span.TraceID,
      job: span.JobID,
      namespace: span.Namespace,
      evaluation: span.EvalID || undefined,
      allocation: span.AllocID || undefined,
      detail: span.Detail || undefined,
      durationMs: Math.round(span.Duration / (MILLISECOND / 10)) / 10,
      failure: span.Error || undefined,
      skippedLines: this.#linesSkipped || undefined,
    };
    this.#linesSkipped = 0;
    const log = () => this.#logger.info(fields, `${span.Name} ${span.Error === "" ? "done" : "failed"}`);
    // A line takes about as long as a small write, whose response should not wait for it.
    if (this.#clock.afterTurn === undefined) log();
    else this.#clock.afterTurn(log);
  }
}
