import { tokenHeader } from "@steppe/api-client";
import { type Answer, request } from "./http.ts";
import { viableServers } from "./ledger/direct.ts";
import type { RegionView } from "./ledger/views.ts";
import { RECOVERY_MS } from "./ledger/watch.ts";
import { until } from "./until.ts";

/** Starts or ends a region drain, past the API proxy. Resolves when it is recorded, before any instance has moved. */
export async function setDraining(region: RegionView, isDraining: boolean): Promise<void> {
  const verb = isDraining ? "drain" : "undrain";
  const refusal = (reason: string): Error => new Error(`cannot ${verb} ${region.name}: ${reason}`);
  const [server] = viableServers(region);
  if (server === undefined) throw refusal("none of its servers can take a write");
  const url = `${server.directHttp}/v1/operator/region/${encodeURIComponent(region.name)}/${verb}`;
  // A region that was just restarted or healed takes a moment to accept writes.
  const attempt = async (): Promise<Answer<unknown>> => {
    const answer = await request("PUT", url, {}, { headers: tokenHeader(region.token) });
    if (answer.status >= 500) throw new Error(answer.text);
    return answer;
  };
  const { status, text } = await until(verb, attempt, { timeoutMs: RECOVERY_MS }).catch(({ cause }) => {
    throw refusal(cause.message);
  });
  if (status !== 200) throw refusal(text);
}
