import { eventually } from "@steppe/runtime/internal";
import { call } from "./api.ts";
import type { Machine } from "./machines.ts";

/** A region that takes longer to start, to elect or to catch up is stuck. */
export const STUCK_MS = 60_000;

/** What nats-server logs when it leads the log of the region "global". Each snapshot's stream gets a first leader too. */
export const NEW_LOG_LEADER = /JetStream cluster new stream leader for .* STEPPE_global['@]/;

interface Replica {
  /** `name.region`. */
  readonly Node: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
  /** Nomad does not say. */
  readonly Current?: boolean;
}

/** The body of a 200. Any other status rejects. */
export async function ok<Body>(method: string, url: string, content?: unknown): Promise<Body> {
  const { status, text, body } = await call<Body>(method, url, content);
  if (status !== 200) throw new Error(`${method} ${url}: ${status} ${text}`);
  return body;
}

/** Waits until every server answers and has a current replica of the log; resolves with the replica that leads. */
export function replicated(servers: readonly Machine[]): Promise<Replica> {
  return eventually("all replicas are current", async () => {
    const ask = ({ http }: Machine) => ok<{ Servers: Replica[] }>("GET", `${http}/v1/operator/raft/configuration`);
    const [{ Servers = [] } = {}] = await Promise.all(servers.map(ask));
    const current = Servers.filter(({ Voter, Current = true }) => Voter && Current);
    const leader = current.find(({ Leader }) => Leader);
    if (leader === undefined || current.length < servers.length) throw new Error(JSON.stringify(Servers));
    return leader;
  });
}

/**
 * The machine that leads the log. Steppe's lease is moved there, so that, as in Nomad, one machine leads in every respect
 * and its loss is the worst case.
 */
export function leaderOf(servers: readonly Machine[]): Promise<Machine> {
  return eventually("one machine leads", async () => {
    const { Node } = await replicated(servers);
    const leader = servers.find(({ name }) => Node.startsWith(`${name}.`));
    if (leader === undefined) throw new Error(`${Node} is none of the servers`);
    const holder = await ok<string>("GET", `${leader.http}/v1/status/leader`);
    if (holder.endsWith(`:${leader.ports.rpc}`)) return leader;
    if (holder !== "") await ok("PUT", `${leader.http}/v1/operator/raft/transfer-leadership?id=${Node}`);
    throw new Error(`${Node} leads the log, but the lease is with "${holder}"`);
  });
}
