// Waits until a cluster is ready for use. These requests go straight to the agents, not through the proxy that injects
// API faults.
import { tokenHeader } from "@steppe/api-client";
import { type HttpResponse, request } from "../http/request.ts";
import type { ClusterProcess } from "../process.ts";
import type { ClusterRegion } from "../region.ts";
import { type UntilOptions, until } from "../until.ts";

type Region = ClusterRegion<unknown>;

/** Faster polling would slow down the servers that are starting. */
const POLL_MS = 100;

export async function untilReady(regions: readonly Region[], options: UntilOptions): Promise<void> {
  const running = regions.filter(({ runningServers }) => runningServers.length > 0);
  const names = running.map(({ name }) => name).sort();
  const ofServer = (region: Region, server: ClusterProcess): Promise<boolean> =>
    until(`${server.id} is ready`, () => checkServer(region, server, names), { ...options, pauseMs: POLL_MS });
  await Promise.all(running.flatMap((region) => region.runningServers.map((server) => ofServer(region, server))));
}

/** Bootstraps ACLs in the first region with its `token` as the secret, unless that token is already valid. */
export async function bootstrapAcl([region]: readonly Region[], options: UntilOptions): Promise<void> {
  if (region === undefined) return;
  const bootstrap = async (): Promise<boolean> => {
    if ((await region.requestDirect("GET", "/v1/acl/token/self")).status === 200) return true;
    const [body, anonymous] = [{ BootstrapSecret: region.token }, { headers: { "X-Nomad-Token": "" } }];
    const { status, text } = await region.requestDirect("PUT", "/v1/acl/bootstrap", body, anonymous);
    if (status !== 200) throw new Error(text);
    return true;
  };
  await until("access control is bootstrapped", bootstrap, options);
}

/** Throws with the reason unless the server has a leader and ready nodes, and lists exactly these regions. */
async function checkServer(region: Region, server: ClusterProcess, regions: readonly string[]): Promise<boolean> {
  const [listed, expected] = [(await get(region, server, "/v1/regions")).body, regions].map((it) => JSON.stringify(it));
  if (listed !== expected) throw new Error(`${server.id} lists the regions ${listed}, expected ${expected}`);
  await checkNodes(region, server);
  const { body: leader } = await get(region, server, "/v1/status/leader");
  if (!/:\d+$/.test(String(leader))) throw new Error(`${server.id} reports no leader: ${leader}`);
  return true;
}

async function checkNodes(region: Region, server: ClusterProcess): Promise<void> {
  const clients = region.clients.filter(({ state }) => state === "running");
  const { status, body, text } = await get<{ Status: string }[]>(region, server, "/v1/nodes");
  if (status === 403 && region.token === undefined) {
    // The user will bootstrap access control. Until then, only the node agents' health is readable.
    for (const client of clients) {
      const health = await get(region, client, "/v1/agent/health");
      if (health.status !== 200) throw new Error(`${client.id} is not healthy: ${health.text}`);
    }
    return;
  }
  if (status !== 200) throw new Error(`${server.id} does not list its nodes: ${text}`);
  const ready = body.filter(({ Status }) => Status === "ready").length;
  if (ready < clients.length) throw new Error(`${server.id} has ${ready} of ${clients.length} nodes ready: ${text}`);
}

function get<Body>({ token }: Region, { directHttp }: ClusterProcess, path: string): Promise<HttpResponse<Body>> {
  return request<Body>("GET", `${directHttp}${path}`, undefined, { headers: tokenHeader(token), timeoutMs: 5_000 });
}
