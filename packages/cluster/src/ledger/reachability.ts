// Checks that regions reach each other and their nodes. Waits only for the connections that the active faults allow.
import { ApiError } from "@steppe/api-client";
import type { ClusterProcess } from "../process.ts";
import { until } from "../until.ts";
import { areLinked, directApi, RECOVERY_MS } from "./direct.ts";
import type { Watch } from "./observe.ts";

/** A failed request from one region or server to another region. */
export interface Unreachable {
  readonly from: string;
  readonly to: string;
  /** The error message, or `no response`. */
  readonly answer: string;
}

/** Which regions cannot reach each other. */
export interface Reachability {
  /** No running server in the region `from` can reach the region `to`. */
  readonly unreachable: readonly Unreachable[];
  /** The server `from` cannot reach the region `to`, but another server in its region can. */
  readonly partlyUnreachable: readonly Unreachable[];
}

export const NO_RESPONSE = "no response";
/** A short timeout for a region whose servers run but cannot serve, because requests to them hang for a long time. */
const STALLED_TIMEOUT_MS = 2_000;

/** Sends a read through every running server to each other region, and collects the failures. */
export async function findUnreachable(watches: readonly Watch[]): Promise<Reachability> {
  const observed = watches.filter(({ isDenied }) => !isDenied);
  const pairs = observed.flatMap((from) => observed.filter((to) => to !== from).map((to) => checkPair(from, to)));
  const found = await Promise.all(pairs);
  return {
    unreachable: found.flatMap((it) => it.unreachable),
    partlyUnreachable: found.flatMap((it) => it.partlyUnreachable),
  };
}

async function checkPair(from: Watch, to: Watch): Promise<Reachability> {
  const servers = from.region.runningServers;
  const failed = (await Promise.all(servers.map((server) => checkServer(from, server, to)))).flat();
  const example = failed.find(({ answer }) => answer !== NO_RESPONSE) ?? failed[0];
  if (example === undefined || failed.length < servers.length) return { unreachable: [], partlyUnreachable: failed };
  return { unreachable: [{ ...example, from: from.region.name }], partlyUnreachable: [] };
}

async function checkServer({ region, serving }: Watch, server: ClusterProcess, to: Watch): Promise<Unreachable[]> {
  const isStalled = to.serving.length === 0 && to.region.runningServers.length > 0;
  const timeoutMs = isStalled ? STALLED_TIMEOUT_MS : RECOVERY_MS;
  const shouldReach = serving.includes(server) && to.serving.some((other) => areLinked(region, server, other));
  const api = directApi(region, server, timeoutMs).with({ region: to.region.name });
  let failure: string | undefined = NO_RESPONSE;
  const isSettled = async (): Promise<boolean> => {
    try {
      await api.call("GET /v1/jobs", { query: { prefix: "none" } });
      failure = undefined;
      return true;
    } catch (error) {
      failure = error instanceof ApiError ? error.message : NO_RESPONSE;
      // The first requests into a dead link can run out of time before the server has tried every path.
      return !shouldReach && !(error instanceof ApiError && error.code === "timeout");
    }
  };
  await until("the result is settled", isSettled, { timeoutMs: RECOVERY_MS }).catch(() => undefined);
  return failure === undefined ? [] : [{ from: server.id, to: to.region.name, answer: failure }];
}

/**
 * Waits until the running nodes that can reach a server are ready. Resolves with the IDs of the nodes that did not
 * become ready.
 */
export async function awaitNodes({ region, serving }: Watch): Promise<string[]> {
  const expected = region.clients.filter(
    (node) => node.state === "running" && serving.some((server) => areLinked(region, node, server)),
  );
  let missing: ClusterProcess[] = [];
  const areReady = async (): Promise<boolean> => {
    const nodes = await directApi(region, serving[0] as ClusterProcess).call("GET /v1/nodes");
    missing = expected.filter(({ name }) => !nodes.some(({ Name, Status }) => Name === name && Status === "ready"));
    return missing.length === 0;
  };
  if (expected.length > 0) await until("nodes are ready", areReady, { timeoutMs: RECOVERY_MS }).catch(() => undefined);
  return missing.map(({ id }) => id);
}
