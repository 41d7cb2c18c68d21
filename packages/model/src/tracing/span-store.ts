// The newest spans of one process, including those that are open, so that the waterfall can show where a write waits.
import type { Span, SpanQuery } from "@steppe/proto";
import { MILLISECOND } from "../time.ts";

/** A registration takes four on a server that also schedules it. They need about 3 MB. */
export const SPANS_MAX = 8192;
/** Of one trace. They must fit a NATS message. */
const FOUND_MAX = 1000;

/** A span that this process times. Its `Duration` is 0 until it ends. */
export interface TimedSpan extends Span {
  /** On the monotonic clock. */
  readonly startedMs: number;
}

export function elapsedNs(startedMs: number, nowMs: number): number {
  return Math.round((nowMs - startedMs) * MILLISECOND);
}

export class SpanStore {
  readonly #ring: TimedSpan[] = [];
  #added = 0;

  add(span: TimedSpan): void {
    this.#ring[this.#added++ % SPANS_MAX] = span;
  }

  /** The spans of the trace, or else the newest that changed the job, or is about to. An open one lasts until `nowMs`. */
  find({ TraceID, Namespace, JobID }: SpanQuery, nowMs: number): Span[] {
    const oldest = this.#added % SPANS_MAX;
    const all = [...this.#ring.slice(oldest), ...this.#ring.slice(0, oldest)];
    const found =
      TraceID === ""
        ? all.filter((it) => it.JobID === JobID && it.Namespace === Namespace && isChange(it)).slice(-1)
        : all.filter((it) => it.TraceID === TraceID).slice(-FOUND_MAX);
    return found.map(({ startedMs, ...it }) =>
      it.Waiting === "" ? it : { ...it, Duration: elapsedNs(startedMs, nowMs) },
    );
  }
}

function isChange(span: Span): boolean {
  return span.Name === "commit" ? span.Error === "" : span.Name === "forward" && span.Waiting !== "";
}
