import type { ServerErrorCode } from "../../gen/operations.ts";
import { indexOf } from "./http.ts";
import { decode, type Layout } from "./json.ts";
import type { HttpResponse } from "./transport.ts";

/**
 * The codes of Steppe's servers, and:
 * - `conflict`: a variable has changed, or is locked
 * - `unavailable`: no agent could serve the request, and a write was not applied
 * - `server-error`: a status of 500 or above without a code, as Nomad sends; only the message tells more
 */
export type ErrorCode = ServerErrorCode | "conflict" | "unavailable" | "server-error";

interface Details extends ErrorOptions {
  readonly code?: ErrorCode;
  readonly body?: unknown;
  readonly index?: number;
  readonly idempotencyKey?: string | undefined;
}

/** A request that failed. The message is the agent's, if an agent responded. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly code: ErrorCode;
  /** The HTTP status; 0 if there was no response. */
  readonly status: number;
  /** The response, if it is JSON: the stored variable of a `conflict`, or the `QueuedWriteID` of a `queued` write. */
  readonly body: unknown;
  /** With `outcome-unknown`: the key with which Steppe would recognize a repeat of the write, if there is one. */
  readonly idempotencyKey: string | undefined;
  /** The index of the state that gave the error, or 0. A blocking query for a missing object can wait on it. */
  readonly index: number;

  constructor(status: number, text: string, details: Details = {}) {
    super(text || `the agent answered with status ${status}`, details);
    this.status = status;
    this.code = details.code ?? guessCode(status, text);
    this.body = details.body;
    this.index = details.index ?? 0;
    this.idempotencyKey = details.idempotencyKey;
  }
}

/** The error of a response that has no result. */
export function errorOf(response: HttpResponse, text: string, layout: Layout = "any"): ApiError {
  const { status, headers } = response;
  const code = headers["steppe-error-code"] ?? (headers["steppe-outcome"] === "unknown" && "outcome-unknown");
  // A proxy's error is a whole page.
  const [, title] = (String(headers["content-type"]).startsWith("text/html") && /<title>([^<]+)/i.exec(text)) || [];
  const advice = /^Basic/i.test(String(headers["www-authenticate"]))
    ? ": check the user and password, in the address or in NOMAD_HTTP_AUTH"
    : "";
  const details = { ...(code && { code: code as ErrorCode }), body: jsonOf(text, layout), index: indexOf(response) };
  return new ApiError(status, `${(title ?? text).trim()}${advice}`, details);
}

function jsonOf(text: string, layout: Layout): unknown {
  try {
    return decode(text, layout);
  } catch {
    return undefined;
  }
}

const BY_STATUS: ReadonlyMap<number, ErrorCode> = new Map([
  [0, "unavailable"],
  [202, "queued"],
  [401, "unauthenticated"],
  [403, "permission-denied"],
  [404, "not-found"],
  [405, "method"],
  [409, "conflict"],
  [413, "too-large"],
  [422, "key-reused"],
  [429, "unavailable"],
  [501, "unserved"],
]);

/** Nomad sends no codes, so its messages have to tell. Anchored, because other messages quote users' text. */
function guessCode(status: number, text: string): ErrorCode {
  if (/^(rpc error: )*No cluster leader$/.test(text)) return "no-leader";
  if (/^(rpc error: )*No path to region$/.test(text)) return "no-path-to-region";
  return BY_STATUS.get(status) ?? (status < 500 ? "invalid" : "server-error");
}

/** For `catch`, to ignore an error status but not a failed connection. */
export function ignoreApiError(error: unknown): undefined {
  if (!(error instanceof ApiError)) throw error;
}

/** For `catch`, to ignore one error status. */
export function ignoreStatus(status: number): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ApiError && error.status === status)) throw error;
  };
}
