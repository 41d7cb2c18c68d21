import type { Fault } from "../faults/active-faults.ts";
import type { ClusterProcess } from "../process.ts";

export type TargetProcess = Pick<ClusterProcess, "id" | "region" | "role" | "state" | "http" | "directHttp" | "rpc">;

/** What it takes to run jobs on a cluster, be it in this process or behind a daemon. */
export interface JobTarget {
  readonly token: string | undefined;
  readonly parts: readonly TargetProcess[];
  readonly faults: readonly Fault[];
}

/** The node agent that the servers list under this name. */
export function agentOf({ parts }: JobTarget, nodeName: string): TargetProcess | undefined {
  return parts.find(({ id, role }) => role === "client" && id.replace("/", "-") === nodeName);
}
