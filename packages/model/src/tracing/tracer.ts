/**
 * Records the steps that one process takes for writes. A span goes three ways:
 *
 * 1. into the `SpanStore` when it starts.
 * 2. into the `SpanLog` when it ends, if it concerns a job.
 * 3. to the exporter when it ends, if there is one.
 */
import type { Span, SpanQuery } from "@steppe/proto";
import type { Call } from "../api/service.ts";
import { SteppeError } from "../errors.ts";
import type { Clock, Logger, Random } from "../machine/clock.ts";
import { SpanLog } from "./span-log.ts";
import { elapsedNs, SpanStore, type TimedSpan } from "./span-store.ts";
import type { SpanContext } from "./traceparent.ts";

/** A span omits a longer name, which would defeat the bound on memory. */
const NAME_MAX = 512;

export interface SpanExporter {
  /** Whether a trace that starts here is sampled. */
  samples(traceId: string): boolean;
  /** Takes a span that has started in this process, and for a request its call. */
  started(span: Span, call: Call | undefined): void;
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
  /** The request that the step serves. */
  readonly call?: Call;
}

export class Tracer {
  readonly region: string;
  readonly process: string;
  readonly #options: TracerOptions;
  readonly #store = new SpanStore();
  readonly #log: SpanLog;

  constructor(options: TracerOptions) {
    this.region = options.region;
    this.process = options.process;
    this.#options = options;
    this.#log = new SpanLog(options.clock, options.logger);
  }

  /** Starts a span, and without a parent a trace. */
  start({ name, detail = "", waiting, call }: Step, parent: SpanContext | undefined, subject: Subject): TimedSpan {
    const { clock, random, exporter } = this.#options;
    const TraceID = parent?.TraceID ?? hex(random.bytes(16));
    const span: TimedSpan = {
      TraceID,
      ID: hex(random.bytes(8)),
      ParentID: parent?.ID ?? "",
      Name: name,
      Detail: detail,
      Region: this.region,
      Process: this.process,
      StartTime: clock.wallNs(),
      Duration: 0,
      Waiting: waiting,
      Error: "",
      Namespace: subject.Namespace.length > NAME_MAX ? "" : subject.Namespace,
      JobID: subject.JobID.length > NAME_MAX ? "" : subject.JobID,
      EvalID: subject.EvalID ?? "",
      AllocID: subject.AllocID ?? "",
      DeploymentID: "",
      Depth: 0,
      Sampled: parent?.Sampled ?? exporter?.samples(TraceID) ?? true,
      startedMs: clock.monotonicMs(),
    };
    this.#store.add(span);
    exporter?.started(span, call);
    return span;
  }

  /** `error` is a code or a status. */
  end(span: TimedSpan, error = ""): void {
    span.Duration = elapsedNs(span.startedMs, this.#options.clock.monotonicMs());
    span.Waiting = "";
    span.Error = error;
    this.report(span);
  }

  /** Runs `work`, and ends the span when it settles. `errorOf` finds a failure in its result. */
  endAfter<T>(span: TimedSpan, work: () => Promise<T>, errorOf?: (result: T) => string | undefined): Promise<T> {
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
    if (span.JobID !== "") this.#log.write(span);
  }

  find(query: SpanQuery): Span[] {
    return this.#store.find(query, this.#options.clock.monotonicMs());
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
