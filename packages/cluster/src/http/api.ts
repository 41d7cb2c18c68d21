import { ApiClient, ApiError, connectionOf, type Transport } from "@steppe/api-client";

/** A client for checks, which must see each failure. It rejects with an `ApiError` only if the server responded. */
export function apiAt(address: string, token: string | undefined, timeoutMs: number): ApiClient {
  const unanswered = (error: Error): never => {
    if (!(error instanceof ApiError) || error.status !== 0) throw error;
    return unanswered((error.cause as Error | undefined) ?? new Error(error.message));
  };
  // A process without an address yet fails the call, like one that does not listen.
  const transport: Transport = async (request) =>
    await connectionOf({ address, env: {} }, { failsFast: true }).transport(request).catch(unanswered);
  return new ApiClient({ transport, token, timeoutMs, retryForMs: 0 });
}
