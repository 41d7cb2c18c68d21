// Requests to a region that bypass the API proxy, and use the management token.
import type { ApiClient } from "@steppe/api-client";
import { apiAt } from "../http/api.ts";
import { qualityOf } from "../links/rules.ts";
import type { ClusterProcess } from "../process.ts";
import type { RegionView } from "./views.ts";

/** How long a region gets to recover: longer than the leader's lease or a NATS election lasts. */
export const RECOVERY_MS = 20_000;
const TIMEOUT_MS = 10_000;

export function directApi(region: RegionView, server: ClusterProcess, timeoutMs = TIMEOUT_MS): ApiClient {
  return apiAt(server.directHttp, region.token, timeoutMs);
}

/**
 * Reads the ID of the replicated log that the server follows, from its member tag `log`. Empty for a release that does
 * not report the tag.
 */
export async function readLog(
  region: RegionView,
  server: ClusterProcess,
  options = { timeoutMs: TIMEOUT_MS },
): Promise<string> {
  const { ServerName, Members } = await directApi(region, server).call("GET /v1/agent/members", options);
  return Members.find(({ Name }) => Name === ServerName)?.Tags.log ?? "";
}

/** Tries all `viableServers` at once, and resolves with the first successful result, if any. */
export function fromAnyServer<T>(
  region: RegionView,
  attempt: (server: ClusterProcess) => Promise<T>,
): Promise<T | undefined> {
  return Promise.any(viableServers(region).map(attempt)).catch(() => undefined);
}

/** The servers that can still serve under the active faults. Waiting for any other server is pointless. */
export function viableServers(region: RegionView): readonly ClusterProcess[] {
  return reachingLog(region, region.runningServers);
}

/** Those of the running processes that the active faults let reach the region's log. */
export function reachingLog(region: RegionView, running: readonly ClusterProcess[]): readonly ClusterProcess[] {
  if (region.nats.length === 0) return running;
  const nats = region.nats.filter(({ state }) => state === "running");
  const peersOf = (node: ClusterProcess) => nats.filter((other) => other === node || areLinked(region, node, other));
  const quorate = nats.filter((node) => peersOf(node).length > region.nats.length / 2);
  return running.filter((it) => quorate.some((node) => areLinked(region, it, node)));
}

export function areLinked({ cluster: { rules } }: RegionView, a: ClusterProcess, b: ClusterProcess): boolean {
  return qualityOf(rules, a.id, b.id) !== "cut" && qualityOf(rules, b.id, a.id) !== "cut";
}
