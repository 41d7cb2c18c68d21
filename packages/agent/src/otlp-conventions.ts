// Describes a span in the terms of OpenTelemetry's semantic conventions. Pure.
import { type Attributes, SpanKind } from "@opentelemetry/api";
import { GRPC_STATUS, HTTP_STATUS, type HttpExchange, isErrorCode } from "@steppe/model";
import type { Span } from "@steppe/proto";
import { REGION_DEFINITIONS } from "@steppe/rpc";

export interface Described {
  readonly kind: SpanKind;
  readonly attributes: Attributes;
  readonly isError: boolean;
  readonly hasRemoteParent: boolean;
}

/** Their parents are derived from the state, by the same process. */
const BELOW_DERIVED = ["schedule", "plan", "task"];

/** By number. */
const GRPC_NAMES = (
  "OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED " +
  "RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED"
).split(" ");
const GRPC_SERVER_ERRORS = ["UNKNOWN", "DEADLINE_EXCEEDED", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"];

/** By the name of the API method. */
const GRPC_METHODS: ReadonlyMap<string, string> = new Map(
  Object.entries(REGION_DEFINITIONS).flatMap(([service, { fullName, methods }]) =>
    Object.entries(methods).map(([key, { name }]) => [`${service}.${key}`, `${fullName}/${name}`] as const),
  ),
);

/** `parentName` is undefined unless this process started the parent. `http` is given for a request over HTTP. */
export function describeSpan(span: Span, parentName: string | undefined, http: HttpExchange | undefined): Described {
  const hasRemoteParent = parentName === undefined && !BELOW_DERIVED.includes(span.Name);
  const { kind, attributes, isError } = roleOf(span, parentName, http);
  const own = {
    "steppe.region": span.Region,
    "steppe.process": span.Process || undefined,
    "steppe.namespace": span.Namespace || undefined,
    "steppe.job": span.JobID || undefined,
    "steppe.evaluation": span.EvalID || undefined,
    "steppe.allocation": span.AllocID || undefined,
    "steppe.detail": span.Detail || undefined,
    [isError ? "error.type" : "steppe.refusal"]: span.Error || (isError ? String(http?.status) : undefined),
  };
  return { kind, attributes: { ...own, ...attributes }, isError, hasRemoteParent };
}

/** A caller's mistake is an error of the client's span, but not of the server's. */
function roleOf(
  { Name, Error: code }: Span,
  parentName: string | undefined,
  http: HttpExchange | undefined,
): Omit<Described, "hasRemoteParent"> {
  const hasFailed = code !== "" && (!isErrorCode(code) || HTTP_STATUS[code] >= 500);
  if (http !== undefined) {
    const attributes = {
      "http.request.method": http.method,
      "http.route": http.route,
      "http.response.status_code": http.status,
      "url.path": http.path,
      "url.scheme": http.scheme,
    };
    return { kind: SpanKind.SERVER, attributes, isError: http.status === undefined ? hasFailed : http.status >= 500 };
  }
  const isClient = Name === "forward";
  if (!isClient && (!GRPC_METHODS.has(Name) || parentName !== undefined))
    return { kind: SpanKind.INTERNAL, attributes: {}, isError: hasFailed };
  // Any other code is a failure of the transport.
  const status = code === "" ? "OK" : isErrorCode(code) ? (GRPC_NAMES[GRPC_STATUS[code]] ?? "") : "UNAVAILABLE";
  const attributes = {
    "rpc.system.name": "grpc",
    "rpc.method": GRPC_METHODS.get(isClient ? (parentName ?? "") : Name) ?? "_OTHER",
    "rpc.response.status_code": status,
  };
  return isClient
    ? { kind: SpanKind.CLIENT, attributes, isError: code !== "" }
    : { kind: SpanKind.SERVER, attributes, isError: GRPC_SERVER_ERRORS.includes(status) };
}
