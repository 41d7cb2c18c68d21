/**
 * Why no response arrived. An error response from a server is never a transport failure.
 *
 * - `refused`: the attempt to connect failed; the request was not sent.
 * - `connect-timeout`: the attempt to connect got no response in time; the request was not sent.
 * - `lost`: the connection or the stream ended before the response.
 * - `deadline`: the caller's time ran out first.
 */
export type TransportFailureKind = "refused" | "connect-timeout" | "lost" | "deadline";

export class TransportFailure extends Error {
  readonly kind: TransportFailureKind;
  /** The request may have arrived, so a write may have taken effect. */
  readonly reached: boolean;
  /** The server showed no sign of life, so callers should mark it as suspect and prefer other servers. */
  readonly silent: boolean;

  constructor(
    kind: TransportFailureKind,
    message: string,
    options: { reached: boolean; silent: boolean; cause?: unknown },
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = "TransportFailure";
    this.kind = kind;
    this.reached = options.reached;
    this.silent = options.silent;
  }
}

/** No connection to the server at `address` could be made. */
export function refused(address: string, cause: unknown): TransportFailure {
  return new TransportFailure("refused", `cannot connect to ${address}`, { reached: false, silent: true, cause });
}

export function connectTimeout(address: string, waitedMs: number): TransportFailure {
  const message = `cannot connect to ${address}: no response within ${Math.round(waitedMs)} ms`;
  return new TransportFailure("connect-timeout", message, { reached: false, silent: true });
}
