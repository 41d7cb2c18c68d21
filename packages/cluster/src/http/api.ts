import { ApiClient, ApiError, connectionOf } from "@steppe/api-client";

/** A client for checks, which must see each failure. It rejects with an `ApiError` only if the server responded. */
export function apiAt(address: string, token: string | undefined, timeoutMs: number): ApiClient {
  const { transport, ...settings } = connectionOf(
    { address, token, timeoutMs, retryForMs: 0, env: {} },
    { failsFast: true },
  );
  const unanswered = (error: Error): never => {
    if (!(error instanceof ApiError) || error.status !== 0) throw error;
    return unanswered((error.cause as Error | undefined) ?? new Error(error.message));
  };
  return new ApiClient({ ...settings, transport: (request) => transport(request).catch(unanswered) });
}
