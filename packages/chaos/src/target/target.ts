import type { Duplex } from "node:stream";
import type { ClusterProcess, ContainerSettings, Fault, Operation } from "@steppe/cluster";
import type { WriteSummary } from "../schema/result.ts";

/** What a chaos run needs to know about a process. */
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
