/**
 * Records the steps that one process takes for writes. A span goes three ways:
 *
 * 1. into memory when it starts, so that the waterfall can show where a write waits. The newest `SPANS_MAX` are kept.
 * 2. into the log when it ends, if it concerns a job, at a limited rate.
 * 3. to the exporter when it ends, if there is one.
 */
import type { Span, SpanQuery } from "@steppe/proto";
import { SteppeError } from "../errors.ts";
import type { Clock, Logger, Random } from "../machine/clock.ts";
import { MILLISECOND } from "../time.ts";
import type { SpanContext } from "./traceparent.ts";

/** A registration takes four on a server that also schedules it. They need about 3 MB. */
export const SPANS_MAX = 8192;
/** Of one trace. They must fit a NATS message. */
const FOUND_MAX = 1000;
export const LINES_PER_SECOND = 10;
export const LINES_BURST = 200;
/** A span omits a longer name, which would defeat the bound on memory. */
const NAME_MAX = 512;

export interface SpanExporter {
  /** Whether a trace that starts here is sampled. */
  samples(traceId: string): boolean;
  /** Takes a span that has ended. Must neither block nor throw. */
  export(span: Span): void;
}

export interface TracerOptions {
  readonly region: string;
  readonly process: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly exporter?: SpanExporter | undefined;
}

/** What a span is about. */
export type Subject = Pick<Span, "Namespace" | "JobID"> & Partial<Pick<Span, "EvalID" | "AllocID">>;

export interface Step {
  readonly name: string;
  readonly detail?: string;
  /** What the step waits for until it ends. */
  readonly waiting: string;
}

export class Tracer {
  readonly region: string;
  readonly process: string;
  readonly #options: TracerOptions;
  /** A ring. Until a span ends, its `Duration` is the monotonic time at which it started, in milliseconds. */
  readonly #spans: Span[] = [];
  #started = 0;
  /** The time at which all lines so far would have been written at `LINES_PER_SECOND`. */
  #linesDueMs = Number.NEGATIVE_INFINITY;
  #linesSkipped = 0;

  constructor(options: TracerOptions) {
    this.region = options.region;
    this.process = options.process;
    this.#options = options;
  }

  /** Starts a span, and without a parent a trace. */
  start({ name, detail = "", waiting }: Step, parent: SpanContext | undefined, subject: Subject): Span {
    const { clock, random, exporter } = this.#options;
    const TraceID = parent?.TraceID ?? hex(random.bytes(16));
    const span: Span = {
      TraceID,
      ID: hex(random.bytes(8)),
      ParentID: parent?.ID ?? "",
      Name: name,
      Detail: detail,
      Region: this.region,
      Process: this.process,
      StartTime: clock.wallNs(),
      Duration: clock.monotonicMs(),
      Waiting: waiting,
      Error: "",
      Namespace: subject.Namespace.length > NAME_MAX ? "" : subject.Namespace,
      JobID: subject.JobID.length > NAME_MAX ? "" : subject.JobID,
      EvalID: subject.EvalID ?? "",
      AllocID: subject.AllocID ?? "",
      Depth: 0,
      Sampled: parent?.Sampled ?? exporter?.samples(TraceID) ?? true,
    };
    this.#spans[this.#started++ % SPANS_MAX] = span;
    return span;
  }

  /** `error` is a code or a status. */
  end(span: Span, error = ""): void {
    span.Duration = this.#elapsedNs(span);
    span.Waiting = "";
    span.Error = error;
    this.report(span);
  }

  /** Runs `work`, and ends the span when it settles. `errorOf` finds a failure in its result. */
  endAfter<T>(span: Span, work: () => Promise<T>, errorOf?: (result: T) => string | undefined): Promise<T> {
    const fail = (error: unknown): never => {
      this.end(span, codeOf(error));
      throw error;
    };
    try {
      return work().then((result) => {
        this.end(span, errorOf?.(result));
        return result;
      }, fail);
    } catch (error) {
      return fail(error);
    }
  }

  /** Logs and exports a span that has ended. Spans that are derived from the state need no place in memory. */
  report(span: Span): void {
    this.#options.exporter?.export(span);
    if (span.JobID !== "") this.#log(span);
  }

  /** The spans in memory: those of the trace, or else the newest that changed the job, or is about to. */
  find({ TraceID, Namespace, JobID }: SpanQuery): Span[] {
    const oldest = this.#started % SPANS_MAX;
    const all = [...this.#spans.slice(oldest), ...this.#spans.slice(0, oldest)];
    const isChange = (it: Span) =>
      it.Name === "commit" ? it.Error === "" : it.Name === "forward" && it.Waiting !== "";
    const found =
      TraceID === ""
        ? all.filter((it) => it.JobID === JobID && it.Namespace === Namespace && isChange(it)).slice(-1)
        : all.filter((it) => it.TraceID === TraceID).slice(-FOUND_MAX);
    return found.map((it) => (it.Waiting === "" ? it : { ...it, Duration: this.#elapsedNs(it) }));
  }

  #elapsedNs(open: Span): number {
    return Math.round((this.#options.clock.monotonicMs() - open.Duration) * MILLISECOND);
  }

  #log(span: Span): void {
    const { clock, logger } = this.#options;
    const nowMs = clock.monotonicMs();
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
    logger.info(fields, `${span.Name} ${span.Error === "" ? "done" : "failed"}`);
  }
}

interface WriteRequest {
  readonly Write?: { readonly Namespace: string } | undefined;
  readonly JobID?: string;
  readonly Job?: { readonly ID: string } | undefined;
  readonly Owed?: { readonly JobID: string } | undefined;
}

/** The job that a write's request names, if any. */
export function subjectOfWrite({ Write, JobID, Job, Owed }: WriteRequest): Subject {
  return { Namespace: Write?.Namespace || "default", JobID: JobID || Job?.ID || Owed?.JobID || "" };
}

/** Other errors have no code, or a `kind`, as a failure of the transport does. */
function codeOf(error: unknown): string {
  if (error instanceof SteppeError) return error.code;
  return error instanceof Error && "kind" in error ? String(error.kind) : "internal";
}

const DIGITS = Array.from("0123456789abcdef", (it) => it.charCodeAt(0));

/** Makes a flat string: one that is joined from pairs of digits takes five times the memory. */
function hex(bytes: Uint8Array): string {
  const codes: number[] = [];
  for (const byte of bytes) codes.push(DIGITS[byte >> 4] as number, DIGITS[byte & 15] as number);
  return String.fromCharCode(...codes);
}
