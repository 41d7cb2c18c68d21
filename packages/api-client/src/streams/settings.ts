import type { ApiClient } from "../calls/api-client.ts";
import type { Settings } from "../transport/options.ts";

/** A client for the many calls of one stream. As in a call, a setting that is undefined leaves the client's in place. */
export function withSettings(api: ApiClient, settings: Settings): ApiClient {
  const given = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
  const { timeoutMs = api.connection.timeoutMs } = settings;
  return api.with({
    ...given,
    headers: { ...api.connection.headers, ...settings.headers },
    // A stream has heartbeats and can be resumed, so it never waits for ever for a silent agent.
    timeoutMs: Number.isFinite(timeoutMs) ? timeoutMs : undefined,
  });
}
