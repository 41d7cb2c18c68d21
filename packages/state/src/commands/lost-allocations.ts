// Only a node reports the end of an allocation, and the scheduler does not look at a stopped allocation again. So an
// allocation that is told to stop and whose node is down or gone is lost, whichever of the two happened first.
import { ALLOCATION_ENDS_LOG_VERSION } from "../log-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";

/** The reason of the stop is kept, because the scheduler reads it. A singleton's lease still waits for the node. */
export function loseIfAbandoned(state: State, step: Step, allocation: AllocationState): void {
  if (state.logVersion < ALLOCATION_ENDS_LOG_VERSION) return;
  if (allocation.DesiredStatus === "run" || allocation.clientTerminal) return;
  const node = state.nodes.get(allocation.NodeID);
  if (node !== undefined && node.Status !== "down") return;
  state.changeAllocation(step, allocation, true, (it) => {
    it.ClientStatus = "lost";
  });
}
