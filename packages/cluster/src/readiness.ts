// Waits until a cluster is ready for use. These requests go straight to the agents, not through the proxy that injects
// API faults.
import { tokenHeader } from "@steppe/api-client";
import { type HttpResponse, request } from "./http/request.ts";
import type { ProcessInfo } from "./process.ts";
import type { ClusterRegion } from "./region.ts";
import { type UntilOptions, until } from "./until.ts";

type Region = ClusterRegion<unknown, ProcessInfo>;

/** Faster polling would slow down the servers that are starting. */
const POLL_MS = 100;

/** Keeps in `reasons` why each server is not ready yet, by its ID. */
export async function untilReady(
  regions: readonly Region[],
  options: UntilOptions,
  reasons: Map<string, string> = new Map(),
): Promise<void> {
  const running = regions.filter(({ runningServers }) => runningServers.length > 0);
  const names = running.map(({ name }) => name).sort();
  const ofServer = async (region: Region, server: ProcessInfo): Promise<void> => {
    const check = (): Promise<boolean> =>
      checkServer(region, server, names).catch((error: Error) => {
        const isNamed = error.message.startsWith(region.name);
        reasons.set(server.id, isNamed ? error.message : `${server.id} does not respond: ${error.message}`);
        throw error;
      });
    await until(`${server.id} is ready`, check, { ...options, pauseMs: POLL_MS }).catch((error) => {
      throw options.signal?.aborted ? error : withReason(error, reasons.get(server.id));
    });
    reasons.delete(server.id);
  };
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
  await until("access control is bootstrapped", bootstrap, options).catch((error) => {
    throw options.signal?.aborted ? error : withReason(error, error.cause?.message);
  });
}

/** The command prints only an error's message, not its cause. */
function withReason({ message, cause }: Error, reason: string | undefined): Error {
  return new Error(reason ? `${message}: ${reason}` : message, { cause });
}

/** Throws with the reason unless the server has a leader and ready nodes, and lists exactly these regions. */
async function checkServer(region: Region, server: ProcessInfo, regions: readonly string[]): Promise<boolean> {
  const [listed, expected] = [(await get(region, server, "/v1/regions")).body, regions].map((it) => JSON.stringify(it));
  if (listed !== expected) throw new Error(`${server.id} lists the regions ${listed}, expected ${expected}`);
  await checkNodes(region, server);
  const { body: leader } = await get(region, server, "/v1/status/leader");
  if (!/:\d+$/.test(String(leader))) throw new Error(`${server.id} reports no leader: ${leader}`);
  return true;
}

async function checkNodes(region: Region, server: ProcessInfo): Promise<void> {
  const clients = region.clients.filter(({ state }) => state === "running");
  const { status, body, text } = await get<{ Name: string; Status: string }[]>(region, server, "/v1/nodes");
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
  const others = body.flatMap(({ Name, Status }) => (Status === "ready" ? [] : `; ${Name} is ${Status}`)).join("");
  if (ready < clients.length) throw new Error(`${server.id} has ${ready} of ${clients.length} nodes ready${others}`);
}

function get<Body>({ token }: Region, { directHttp }: ProcessInfo, path: string): Promise<HttpResponse<Body>> {
  return request<Body>("GET", `${directHttp}${path}`, undefined, { headers: tokenHeader(token), timeoutMs: 5_000 });
}
