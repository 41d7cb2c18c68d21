// Serves one unary call, whether it arrived as a plain gRPC call or on the multiplexed stream.
import { type Logger, SteppeError } from "@steppe/model";
import { blockingMs, queryOf } from "./blocking.ts";
import type { CertificateName } from "./certificate-names.ts";
import type { GrpcMethod } from "./grpc-definition.ts";
import { CLOSING, encodeError, type WireStatus } from "./grpc-errors.ts";
import type { OpenCalls } from "./open-calls.ts";
import type { AnyMethod, PeerCall } from "./region-services.ts";

export interface ServedMethod {
  readonly grpc: GrpcMethod<object, object>;
  readonly method: AnyMethod;
  /** See `Capacity`. */
  readonly isVital: boolean;
  /** Throws if a caller with these certificate names may not call the method. */
  admit(names: readonly CertificateName[] | undefined): void;
}

export interface ReceivedCall {
  /** Decodes the request. Throws if it is malformed. */
  request(): object;
  /** The size of the encoded request. */
  readonly bytes: number;
  /** The names in the caller's certificate; undefined if unverified. */
  readonly names: readonly CertificateName[] | undefined;
  /** The caller's `address:port`. */
  readonly peer: string;
  /** The time for the handler's work: the caller's timeout minus `heldMs`, the longest wait of a blocking query. */
  timeoutMs(heldMs: number): number;
  /** Called before the handler runs, with the controller that aborts the call. */
  began(controller: AbortController): void;
  /** Called with the handler's response or error. */
  ended?(answer: unknown): void;
}

/** Resolves with the encoded response, or with an error status. Never rejects. */
export async function answerCall(
  { grpc, method, isVital, admit }: ServedMethod,
  received: ReceivedCall,
  { calls, logger }: { readonly calls: OpenCalls; readonly logger: Logger },
): Promise<Uint8Array | WireStatus> {
  let controller: AbortController | undefined;
  try {
    const { names, peer, bytes } = received;
    admit(names);
    const request = received.request();
    const heldMs = blockingMs(queryOf(request));
    controller = calls.add({ peer, isHeld: heldMs > 0, isVital, bytes });
    received.began(controller);
    const call: PeerCall = { signal: controller.signal, timeoutMs: received.timeoutMs(heldMs), bytes, names, peer };
    const response = await method(request, call);
    received.ended?.(response);
    return grpc.encodeResponse(response);
  } catch (error) {
    received.ended?.(error);
    return endOf(error, controller?.signal, grpc.path, logger);
  } finally {
    if (controller !== undefined) calls.remove(controller);
  }
}

/** Converts an error to the status that is sent to the caller. */
export function endOf(error: unknown, signal: AbortSignal | undefined, path: string, logger: Logger): WireStatus {
  // An error caused by the aborted signal is not a handler failure, so it is not logged or reported as internal.
  const aborted = signal?.aborted === true && !(error instanceof SteppeError);
  return aborted ? CLOSING : encodeError(error, path, logger);
}
