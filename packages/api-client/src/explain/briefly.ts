import type { ApiClient } from "../calls/api-client.ts";

/** A detail is not worth a long wait for a node that hangs. */
const DETAIL_TIMEOUT_MS = 5_000;

/** Undefined if the read fails or takes long. */
export function briefly<T>(
  api: ApiClient,
  read: (api: ApiClient) => Promise<T>,
  ms: number = DETAIL_TIMEOUT_MS,
): Promise<T | undefined> {
  const signals = [AbortSignal.timeout(ms), api.connection.signal ?? []].flat();
  return read(api.with({ signal: AbortSignal.any(signals) })).catch(() => undefined);
}
