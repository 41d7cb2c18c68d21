import type { Duplex } from "node:stream";
import type { ClusterProcess, ContainerSettings, Fault, Operation } from "@steppe/cluster";
import type { WriteSummary } from "../schema/result.ts";
import type { ClusterShape } from "../schema/scenario.ts";
import { countParts, type Layout } from "./layout.ts";

/** What a chaos run needs to know about a part. */
export type TargetProcess = Pick<ClusterProcess, "id" | "region" | "role" | "state" | "http" | "directHttp" | "rpc">;

/**
 * What a chaos run needs from a cluster. `Cluster` and `ContainerCluster` implement it; see `BaseCluster` for the members.
 */
export interface ChaosTarget {
  readonly token: string | undefined;
  readonly containers: ContainerSettings | undefined;
  /** Like `faults`, current as of the last `refresh` or `apply`. */
  readonly parts: readonly TargetProcess[];
  readonly faults: readonly Fault[];
  readonly ledger: {
    check(options: { readonly since: string }): Promise<WriteSummary>;
    startWriting(): { stop(): Promise<unknown> };
  };
  refresh(): Promise<void>;
  check(operation: Operation): void | Promise<void>;
  apply(operation: Operation): Promise<Fault | undefined>;
  liveAllocations(region: string): Promise<readonly string[]>;
  connect(host: string, port: number): Promise<Duplex>;
  saveLogs(folder: string): Promise<void>;
}

export function layoutOf({ parts, token, containers }: ChaosTarget): Layout {
  const http = parts.find(({ role }) => role === "server")?.http;
  const settings = {
    httpPort: http && Number(new URL(http).port),
    acl: Boolean(token),
    docker: Boolean(containers),
    ...containers,
  };
  const set: ClusterShape = Object.fromEntries(Object.entries(settings).filter(([, value]) => value));
  return { parts, shape: { ...countParts(parts), ...set } };
}

export function runningServers({ parts }: ChaosTarget, region: string): TargetProcess[] {
  return parts.filter((it) => it.region === region && it.role === "server" && it.state === "running");
}

/** Tries all of a region's servers at once, so that one that hangs delays nothing. Resolves with the first success. */
export async function onAnyServer<T>(
  target: ChaosTarget,
  region: string,
  attempt: (server: TargetProcess) => Promise<T>,
): Promise<T> {
  const servers = runningServers(target, region);
  if (servers.length === 0) throw new Error(`no server in ${region} is running`);
  return await Promise.any(servers.map(attempt));
}
