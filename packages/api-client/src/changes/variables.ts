import type { ApiClient } from "../calls/api-client.ts";
import { ignoreApiError } from "../transport/errors.ts";

/** A sentence for each region that has not confirmed a variable's last change. None if its status cannot be read. */
export async function unconfirmedRegions(api: ApiClient, path: string): Promise<string[]> {
  const status = await api.call("GET /v1/var-status/{id}", { id: path }).catch(ignoreApiError);
  return (status?.Regions ?? [])
    .filter(({ Status }) => Status === "pending" || Status === "unknown")
    .map(({ Region, StatusDescription }) => `region "${Region}" has not confirmed the change: ${StatusDescription}`);
}
