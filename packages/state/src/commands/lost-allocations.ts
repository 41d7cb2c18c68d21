// Only a node reports the end of an allocation, and the scheduler never revisits a stopped allocation. So a stopped
// allocation whose node is down or purged is marked lost here, whether the stop or the node's loss came first.

import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";

/** Keeps `DesiredDescription`, which the scheduler reads. A singleton's lease still waits for the node's own report. */
export function loseIfAbandoned(state: State, step: Step, allocation: AllocationState): void {
  if (!logSupports(state.logVersion, "allocationEnds")) return;
  if (allocation.DesiredStatus === "run" || allocation.clientTerminal) return;
  const node = state.nodes.get(allocation.NodeID);
  if (node !== undefined && node.Status !== "down") return;
  state.changeAllocation(step, allocation, true, (it) => {
    it.ClientStatus = "lost";
  });
}
