/**
 * The closed list of what can be wrong with a request. Both mappings below are total, so a new
 * code does not compile until it has an HTTP status and a gRPC status.
 *
 * - `invalid`: malformed input, refused before anything was looked up.
 * - `refused`: well-formed, but the state or a rule says no. The API answers 500 with the reason.
 * - `unauthenticated`: who asks did not prove to be who they say.
 * - `unserved`: a part of the API that this agent, or this edition, does not serve.
 * - `outcome-unknown`: a write was sent on and no answer came; it may or may not take effect.
 * - `no-quorum`: the region's log takes no writes now. `no-leader` is the same seen from another
 *   region, where the API has its own status for it.
 * - `overloaded`: the agent has more requests than it can serve, and did nothing for this one.
 * - `queued`: no failure: the region of a write cannot be reached, and it is kept for it. The text is its ID.
 * - `key-reused`: a request ID of the client that stands for another request.
 * - `stale-term`, `stale-plan`: answers of the state machine to leaders and workers only.
 * - `stale-read`: its answer to an optimistic write, which the server then repeats.
 */
export type ErrorCode =
  | "invalid"
  | "not-found"
  | "refused"
  | "permission-denied"
  | "unauthenticated"
  | "method"
  | "unserved"
  | "too-large"
  | "no-path-to-region"
  | "no-leader"
  | "no-quorum"
  | "overloaded"
  | "outcome-unknown"
  | "timeout"
  | "queued"
  | "key-reused"
  | "stale-term"
  | "stale-plan"
  | "stale-read"
  | "internal";

export const HTTP_STATUS: Readonly<Record<ErrorCode, number>> = {
  invalid: 400,
  "not-found": 404,
  refused: 500,
  "permission-denied": 403,
  unauthenticated: 401,
  method: 405,
  unserved: 501,
  "too-large": 413,
  "no-path-to-region": 500,
  "no-leader": 500,
  "no-quorum": 503,
  // Not 503, on which a load balancer would move the whole load to the other servers.
  overloaded: 429,
  "outcome-unknown": 500,
  timeout: 504,
  queued: 202,
  "key-reused": 422,
  "stale-term": 500,
  "stale-plan": 500,
  "stale-read": 500,
  internal: 500,
};

/** Numbers of https://grpc.github.io/grpc/core/md_doc_statuscodes.html. */
export const GRPC_STATUS: Readonly<Record<ErrorCode, number>> = {
  invalid: 3,
  "not-found": 5,
  refused: 9,
  "permission-denied": 7,
  unauthenticated: 16,
  method: 12,
  unserved: 12,
  "too-large": 8,
  "no-path-to-region": 14,
  "no-leader": 14,
  "no-quorum": 14,
  overloaded: 14,
  "outcome-unknown": 2,
  timeout: 4,
  queued: 9,
  "key-reused": 6,
  "stale-term": 10,
  "stale-plan": 10,
  "stale-read": 10,
  internal: 13,
};

/** How long a caller should wait after `overloaded`. */
export const RETRY_AFTER_MS = 1_000;

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(HTTP_STATUS, code);
}

/** A failure whose text may be shown to the client as it stands. */
export class SteppeError extends Error {
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "SteppeError";
    this.code = code;
  }
}
