// Errors on the wire. The code of a `SteppeError` travels in the trailer `steppe-code`, since several codes share one
// gRPC status, and its text in `grpc-message`, percent-encoded as gRPC requires, so that newlines and non-ASCII text
// survive. A status without `steppe-code` comes from the transport.
import { GRPC_STATUS, isErrorCode, type Logger, SteppeError } from "@steppe/model";
import { TransportFailure } from "./transport-failure.ts";

export const CODE_TRAILER = "steppe-code";

/** Clients built on gRPC's C core accept 8 KiB of trailers. This limit leaves room for the other trailers. */
const TRAILER_TEXT_MAX = 7_680;

const CANCELLED = 1;
const DEADLINE_EXCEEDED = 4;
const RESOURCE_EXHAUSTED = 8;
/** The server knows no such method. */
export const UNIMPLEMENTED = 12;
const INTERNAL = 13;
const UNAVAILABLE = 14;

/**
 * `message` is plain text, not yet percent-encoded. Without `code`, the caller treats the status as a transport error.
 */
export interface WireStatus {
  readonly status: number;
  readonly message: string;
  readonly code?: string;
}

/** For a call that ends because its server is closing or its client has gone. */
export const CLOSING: WireStatus = { status: UNAVAILABLE, message: "the server is shutting down" };

/** Encodes an error for the caller. Anything but a `SteppeError` is logged, and sent as a generic internal error. */
export function encodeError(error: unknown, method: string, logger: Logger): WireStatus {
  if (error instanceof SteppeError) {
    if (error.cause !== undefined) logger.debug({ err: error, method }, "request refused");
    return { status: GRPC_STATUS[error.code], message: error.message, code: error.code };
  }
  logger.error({ err: error, method }, "request failed");
  return { status: GRPC_STATUS.internal, message: "internal error", code: "internal" };
}

/** The inverse of `encodeError`, on the calling side. `message` is already percent-decoded. */
export function decodeError({ status, message, code }: WireStatus): SteppeError | TransportFailure {
  if (code !== undefined) return new SteppeError(isErrorCode(code) ? code : "internal", message);
  switch (status) {
    case UNAVAILABLE:
    case CANCELLED:
    // grpc-js reports INTERNAL for a stream that was cut off before its end.
    case INTERNAL:
      return new TransportFailure("lost", message, { reached: true, silent: false });
    case DEADLINE_EXCEEDED:
      return new TransportFailure("deadline", message, { reached: true, silent: false });
    case RESOURCE_EXHAUSTED:
      return new SteppeError("too-large", message);
    default:
      return new SteppeError("internal", `gRPC status ${status}: ${message}`);
  }
}

/** Truncates an error message so that it fits into the trailers once percent-encoded. */
export function trailerText(message: string): string {
  let text = message.toWellFormed();
  for (let size = encodeURI(text).length; size > TRAILER_TEXT_MAX; size = encodeURI(text).length) {
    const kept = Math.floor((text.length * TRAILER_TEXT_MAX) / size) - 4;
    text = `${text.slice(0, kept).toWellFormed()}...`;
  }
  return text;
}
