// `eu/leader` names whichever server leads eu when an operation is applied.
import { until } from "../until.ts";
import type { Operation } from "./operations.ts";
import { readOperation } from "./read-operation.ts";

/** Longer than an election, which an earlier fault may have just caused. */
const ELECTION_MS = 10_000;

interface Regions {
  region(name: string): { readonly runningServers: readonly unknown[]; leader(): Promise<string | undefined> };
}

/** `eu` for `eu/leader`, and undefined for any other name. */
export function regionLedBy(name: string | undefined): string | undefined {
  return /^([^/]+)\/leader$/.exec(name ?? "")?.[1];
}

export function namesLeader(operation: Operation): boolean {
  return namesIn(operation).some(([, name]) => regionLedBy(name) !== undefined);
}

/** Replaces each `REGION/leader` with the ID of that region's leader. Rejects if the region has none. */
export async function withLeaders(operation: Operation, cluster: Regions): Promise<Operation> {
  if (!namesLeader(operation)) return operation;
  const resolved = namesIn(operation).map(async ([field, name]) => {
    const region = regionLedBy(name);
    return [field, region === undefined ? name : await leaderOf(region, cluster)];
  });
  return readOperation({ ...operation, ...Object.fromEntries(await Promise.all(resolved)) });
}

async function leaderOf(name: string, cluster: Regions): Promise<string> {
  const region = cluster.region(name);
  const timeoutMs = region.runningServers.length > 0 ? ELECTION_MS : 0;
  return await until("a leader", () => region.leader(), { timeoutMs }).catch(() => {
    throw new Error(`${name} has no running leader: name a server instead, such as ${name}/server-1`);
  });
}

function namesIn(operation: Operation): [field: string, name: string][] {
  return Object.entries(operation).filter(([field]) => field === "target" || field === "from");
}
