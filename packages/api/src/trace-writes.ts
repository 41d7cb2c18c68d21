// The span of a write, from its arrival at an agent until the response.
import { type Call, formatTraceparent, parseTraceparent, subjectOfWrite, type Tracer } from "@steppe/model";
import { type Span, WriteOptions } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { ApiRequest } from "./messages.ts";
import type { Method } from "./method.ts";

export interface TraceDeps {
  /** If absent, nothing is traced. */
  readonly tracer?: Tracer | undefined;
  readonly view?: StateView;
}

interface WriteRequest extends ApiRequest {
  Write?: WriteOptions | undefined;
  readonly AllocID?: string;
  readonly DeploymentID?: string;
}

/**
 * Runs a write in a new span, and puts that span's `Traceparent` into the request, for the next hop and for the HTTP
 * response. Writes that only servers send, such as votes, continue a trace but start none.
 */
export function traceWrite<Response>(
  { tracer, view }: TraceDeps,
  method: Pick<Method, "kind" | "name"> & { readonly http: unknown },
  request: WriteRequest,
  call: Call,
  run: (call: Call) => Promise<Response>,
): Promise<Response> {
  if (tracer === undefined || method.kind !== "write") return run(call);
  const parent = parseTraceparent(request.Write?.Traceparent);
  if (parent === undefined && method.http === false) return run(call);
  const { AllocID, DeploymentID } = request;
  const object = AllocID
    ? view?.allocations.get(AllocID)
    : DeploymentID && view?.deployments.get(DeploymentID)?.deployment;
  const subject = object ? { Namespace: object.Namespace, JobID: object.JobID } : subjectOfWrite(request);
  const span = tracer.start({ name: method.name, waiting: "the response", call }, parent, subject);
  request.Write ??= WriteOptions.create();
  request.Write.Traceparent = formatTraceparent(span);
  return tracer.endAfter(span, () => run(new TracedCall(call, span)));
}

class TracedCall implements Call {
  readonly span: Span;
  readonly timeoutMs: number;
  readonly bytes: Call["bytes"];
  readonly access: Call["access"];
  readonly #call: Call;

  constructor(call: Call, span: Span) {
    this.span = span;
    this.timeoutMs = call.timeoutMs;
    this.bytes = call.bytes;
    this.access = call.access;
    this.#call = call;
  }

  /** A getter, because an HTTP request creates its signal lazily. */
  get signal(): AbortSignal {
    return this.#call.signal;
  }
}
