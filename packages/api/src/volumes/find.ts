import type { HostVolume } from "@steppe/proto";
import { type AllocationView, requestsFor, type StateView } from "@steppe/state";

/** All dynamic host volumes, with the fields that derive from their nodes filled in. */
export function* allVolumes({ nodes }: StateView): Generator<HostVolume> {
  for (const node of nodes.nodes) {
    for (const volume of node?.DynamicVolumes ?? []) {
      const { ID: NodeID = "", NodePool = "", Status, ModifyIndex = 0 } = node ?? {};
      yield { ...volume, NodeID, NodePool, State: Status === "ready" ? "ready" : "unavailable", ModifyIndex };
    }
  }
}

export function findVolume(view: StateView, namespace: string, id: string): HostVolume | undefined {
  return [...allVolumes(view)].find((it) => it.Namespace === namespace && it.ID === id);
}

/** The allocations that use the volume, including those that are stopping but still run. */
export function usersOf({ nodes }: StateView, { NodeID, Name }: HostVolume): AllocationView[] {
  const mayRun = ({ ClientStatus }: AllocationView) => !["complete", "failed", "lost"].includes(ClientStatus);
  return [...nodes.allocationsOf(NodeID)].filter((it) => mayRun(it) && requestsFor(it, Name).length > 0);
}
