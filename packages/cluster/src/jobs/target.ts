import type { Fault } from "../faults/active-faults.ts";
import type { KeptLogs } from "../logs/kept-logs.ts";
import type { ClusterProcess } from "../process.ts";

export type TargetProcess = Pick<ClusterProcess, "id" | "region" | "role" | "state" | "http" | "directHttp" | "rpc">;

/** The view of a cluster that is needed to run jobs, whether the cluster is in this process or behind a daemon. */
export interface JobTarget {
  readonly token: string | undefined;
  readonly parts: readonly TargetProcess[];
  readonly faults: readonly Fault[];
  /** @internal Absent behind a daemon, which keeps no logs. */
  readonly keptLogs?: Pick<KeptLogs, "hide">;
}

/** The node agent that the servers list under this name. */
export function agentOf({ parts }: JobTarget, nodeName: string): TargetProcess | undefined {
  return parts.find(({ id, role }) => role === "client" && id.replace("/", "-") === nodeName);
}
