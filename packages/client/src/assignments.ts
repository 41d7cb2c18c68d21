// What is to be done about the allocations that the servers assign. Pure.
import { sameMessage } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type FailingChecks, type NodeAllocations } from "@steppe/proto";
import { isTerminal } from "./runner/client-status.ts";

/** What runs, or ran, here. */
export interface LocalAllocation {
  readonly id: string;
  /** AllocModifyIndex of what was last acted on. */
  readonly index: number;
  readonly terminal: boolean;
  readonly clientStatus: string;
  readonly failingChecks?: FailingChecks | undefined;
  readonly wasToldToStop?: boolean;
}

export interface Changes {
  readonly start: readonly AssignedAllocation[];
  readonly update: readonly AssignedAllocation[];
  readonly stop: readonly AssignedAllocation[];
  /** Told to stop, and not here. The servers still wait for a report of the end. */
  readonly unseen: readonly AssignedAllocation[];
  /** Missing from a list that leaves out ended allocations: stop, but keep the files. */
  readonly unlisted: readonly string[];
  /** The servers no longer have them: stop, and remove the files. */
  readonly forget: readonly string[];
  /** Told to stop, and a restore has discarded that: they end all the same, and have to be replaced. */
  readonly wantedAgain: readonly string[];
  /** The servers' view is behind: tell again. */
  readonly tell: readonly string[];
}

export function decideChanges(message: NodeAllocations, local: ReadonlyMap<string, LocalAllocation>): Changes {
  const start: AssignedAllocation[] = [];
  const update: AssignedAllocation[] = [];
  const stop: AssignedAllocation[] = [];
  const unseen: AssignedAllocation[] = [];
  const wantedAgain: string[] = [];
  const tell: string[] = [];
  for (const assigned of message.Allocations) {
    const here = local.get(assigned.ID);
    const run = assigned.DesiredStatus === "run";
    if (here === undefined) {
      if (!isTerminal(assigned.ClientStatus)) (run ? start : unseen).push(assigned);
      continue;
    }
    // Unknown to the servers: they had given the node up for a time, and wait to hear of it.
    const isAsked = (message.Full && !isTerminal(assigned.ClientStatus)) || assigned.ClientStatus === "unknown";
    const checksDiffer =
      run && !here.terminal && !sameMessage("FailingChecks", here.failingChecks, assigned.FailingChecks);
    if ((isAsked && here.clientStatus !== assigned.ClientStatus) || checksDiffer) tell.push(here.id);
    if (run && here.wasToldToStop && assigned.AllocModifyIndex > here.index) wantedAgain.push(here.id);
    if (here.terminal || assigned.AllocModifyIndex < here.index) continue;
    if (!run) stop.push(assigned);
    else if (assigned.AllocModifyIndex > here.index) update.push(assigned);
  }
  return { start, update, stop, unseen, wantedAgain, tell, ...missingFrom(message, local) };
}

/** Has no task states, so a batch allocation does not count as having done its work. */
export function unseenEnd(ID: string): AllocationUpdate {
  return AllocationUpdate.create({ ID, ClientStatus: "complete", ClientDescription: "No tasks are running" });
}

function missingFrom(
  message: NodeAllocations,
  local: ReadonlyMap<string, LocalAllocation>,
): Pick<Changes, "unlisted" | "forget"> {
  if (!message.Full) return { unlisted: [], forget: message.RemovedIDs.filter((id) => local.has(id)) };
  const listed = new Set(message.Allocations.map((assigned) => assigned.ID));
  const missing = [...local.keys()].filter((id) => !listed.has(id));
  return message.ListsEnded ? { unlisted: [], forget: missing } : { unlisted: missing, forget: [] };
}
