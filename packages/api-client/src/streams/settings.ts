import { type ApiClient, withSettings } from "../calls/api-client.ts";
import type { Settings } from "../transport/options.ts";

/** A stream has heartbeats and can be resumed, so it never waits for ever for a silent agent. */
export function streamClient(client: ApiClient, settings: Settings): ApiClient {
  const api = withSettings(client, settings);
  return Number.isFinite(api.connection.timeoutMs) ? api : api.with({ timeoutMs: undefined });
}
