// How observers reach a region: past the API proxy, with the management token.
import { type Answer, type RequestOptions, request } from "../http.ts";
import { qualityOf } from "../network/rules.ts";
import type { Part } from "../part.ts";
import { tokenHeader } from "./failover-client.ts";
import type { RegionView } from "./views.ts";

const TIMEOUT_MS = 10_000;

export function ask<Body>(
  region: RegionView,
  server: Part,
  path: string,
  options?: RequestOptions,
): Promise<Answer<Body>> {
  const headers = tokenHeader(region.token);
  return request("GET", `${server.directHttp}${path}`, undefined, { headers, timeoutMs: TIMEOUT_MS, ...options });
}

/** Rejects unless the status is 200. */
export async function read<Body>(...args: Parameters<typeof ask>): Promise<Answer<Body>> {
  const answer = await ask<Body>(...args);
  if (answer.status !== 200) throw new Error(answer.text);
  return answer;
}

/** Identifies the log that a server follows. Empty for a release that does not tell. */
export async function readLog(region: RegionView, server: Part, options?: RequestOptions): Promise<string> {
  type Members = { ServerName: string; Members: { Name: string; Tags: { log?: string } }[] };
  const { ServerName, Members } = (await read<Members>(region, server, "/v1/agent/members", options)).body;
  return Members.find(({ Name }) => Name === ServerName)?.Tags.log ?? "";
}

/** The first result from any server that may have one. */
export function fromAnyServer<T>(region: RegionView, attempt: (server: Part) => Promise<T>): Promise<T | undefined> {
  return Promise.any(viableServers(region).map(attempt)).catch(() => undefined);
}

/** The servers that the faults in effect leave able to serve. Waiting for any other is pointless. */
export function viableServers(region: RegionView): readonly Part[] {
  if (region.nats.length === 0) return region.runningServers;
  const nats = region.nats.filter(({ state }) => state === "running");
  const peersOf = (node: Part) => nats.filter((other) => other === node || areLinked(region, node, other));
  const quorate = nats.filter((node) => peersOf(node).length > region.nats.length / 2);
  return region.runningServers.filter((server) => quorate.some((node) => areLinked(region, server, node)));
}

export function areLinked({ cluster: { rules } }: RegionView, a: Part, b: Part): boolean {
  return qualityOf(rules, a.id, b.id) !== "cut" && qualityOf(rules, b.id, a.id) !== "cut";
}
