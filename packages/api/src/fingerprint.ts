// A write is answered from the outcome that its request ID already has. The fingerprint tells a retry from another
// write under the same ID, which would otherwise be acknowledged and never applied.

import { fingerprintOf } from "./http/params.ts";
import type { ApiRequest, ApiResponse } from "./messages.ts";
import type { Unary } from "./method.ts";

/** Adds the fingerprint that a gRPC client has left out. Servers choose the IDs of internal and forwarded writes. */
export function withFingerprint<Request extends ApiRequest, Response extends ApiResponse>(
  method: Unary<Request, Response>,
  request: Request,
): Request {
  const { Write } = request;
  if (!Write?.RequestID || Write.Fingerprint !== "" || Write.Forwarded || method.http === false) return request;
  const content = method.requestType.encode(sorted({ ...request, Write: undefined })).finish();
  const Fingerprint = fingerprintOf(method.name, { namespace: Write.Namespace }, Buffer.from(content));
  return { ...request, Write: { ...Write, Fingerprint } };
}

/** Clients may send the entries of a map in another order each time, as Go's do. */
function sorted<T>(value: T): T {
  if (Array.isArray(value)) return value.map(sorted) as T;
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, item]) => [key, sorted(item)])) as T;
}
