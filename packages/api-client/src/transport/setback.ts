// Which errors are worth another attempt, and whether the failed attempt may have taken effect.
import type { ApiError } from "./errors.ts";

/** How Nomad reports that a request between its servers broke off. */
const BROKEN_RPC = /^(rpc error: |leadership lost|node is not the leader|no servers$|eval broker disabled)/;
const NOT_AN_OUTAGE = /^(rpc error: )+(?!.*(EOF|connection|stream closed|session shutdown|leader|no servers))/s;

/** An attempt after which another agent, or a later attempt, may succeed. */
export interface Setback {
  readonly error: ApiError;
  readonly mayHaveApplied: boolean;
  /** The pause that the agent asks for. */
  readonly retryAfterMs?: number;
}

/** Undefined if the error is the request's final answer. `unknown` is the unknown outcome of an earlier attempt. */
export function setbackOf(error: ApiError, unknown: ApiError | undefined): Setback | undefined {
  const { code, status, message, body } = error;
  // A 429 with JSON is a health report; the others are `overloaded` and the limit on connections.
  const wasDeclined = ["no-quorum", "no-leader", "no-path-to-region"].includes(code) || (status === 429 && !body);
  // These answers to a repeat say nothing about the first attempt.
  const isBesideThePoint = unknown !== undefined && ["permission-denied", "too-large", "internal"].includes(code);
  if (wasDeclined || isBesideThePoint) return { error, mayHaveApplied: false };
  // Above 500, a proxy has lost its agent.
  const isOutage =
    code === "server-error" && (status > 500 || (BROKEN_RPC.test(message) && !NOT_AN_OUTAGE.test(message)));
  return isOutage || code === "outcome-unknown" || code === "timeout" ? { error, mayHaveApplied: true } : undefined;
}
