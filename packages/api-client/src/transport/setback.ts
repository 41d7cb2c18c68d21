// Which errors are worth another attempt, and whether the failed attempt may have taken effect.
import type { ApiError } from "./errors.ts";
import type { HttpResponse } from "./transport.ts";

// Nomad sends no codes. These are anchored, because its other messages quote users' text.
const NOT_PASSED_ON =
  /^(rpc error: )*(Not ready to serve consistent reads|no servers$|failed to (get conn|start stream): )/;
const BROKE_OFF =
  /^(rpc error: )*((unexpected )?EOF$|(dial|read|write) tcp[ :]|stream closed$|session shutdown$|connection (is shut down|reset|write timeout)$|i\/o deadline reached$|keepalive timeout$|leadership (lost|transfer in progress)|node is not the leader|raft is already shutdown|timed out enqueuing operation|eval broker disabled)/;

/** An attempt after which another agent, or a later attempt, may succeed. */
export interface Setback {
  readonly error: ApiError;
  readonly mayHaveApplied: boolean;
  /** The agent's own answer. */
  readonly response?: HttpResponse;
  /** Set if the agent seems to have no room for the request: the longest that it is worth waiting for. */
  readonly busyForMs?: number;
  /** The pause that the agent asks for. */
  readonly retryAfterMs?: number;
}

/** Undefined if the error is the request's final answer. `unknown` is the unknown outcome of an earlier attempt. */
export function setbackOf(error: ApiError, unknown: ApiError | undefined): Setback | undefined {
  const { code, status, message, body } = error;
  // A 429 with JSON is a health report; the others are `overloaded` and the limit on connections.
  if (status === 429 && !body) return { error, mayHaveApplied: false, busyForMs: Number.POSITIVE_INFINITY };
  const isUncoded = code === "server-error";
  const wasDeclined =
    ["no-quorum", "no-leader", "no-path-to-region"].includes(code) || (isUncoded && NOT_PASSED_ON.test(message));
  // These answers to a repeat say nothing about the first attempt.
  const isBesideThePoint = unknown !== undefined && ["permission-denied", "too-large", "internal"].includes(code);
  if (wasDeclined || isBesideThePoint) return { error, mayHaveApplied: false };
  // Above 500, a proxy has lost its agent.
  const isOutage = isUncoded && (status > 500 || BROKE_OFF.test(message));
  return isOutage || code === "outcome-unknown" || code === "timeout" ? { error, mayHaveApplied: true } : undefined;
}
