// Compares the allocations that the servers assign with those on the node, and decides what to change. Pure.
import { sameMessage } from "@steppe/model";
import { AllocationUpdate, type AssignedAllocation, type FailingChecks, type NodeAllocations } from "@steppe/proto";
import { isTerminal } from "../alloc/client-status.ts";

/** An allocation that is running or has run on this node. */
export interface LocalAllocation {
  readonly id: string;
  /** The last `AllocModifyIndex` that the node acted on. */
  readonly index: number;
  readonly terminal: boolean;
  readonly clientStatus: string;
  readonly failingChecks?: FailingChecks | undefined;
  readonly wasStopRequested?: boolean;
}

export interface Changes {
  readonly start: readonly AssignedAllocation[];
  readonly update: readonly AssignedAllocation[];
  readonly stop: readonly AssignedAllocation[];
  /** Allocations to stop that this node does not have. The servers still wait for their terminal status. */
  readonly unseen: readonly AssignedAllocation[];
  /** Allocations missing from a list that omits terminal ones. Stop them, but keep their files. */
  readonly unlisted: readonly string[];
  /** Allocations that the servers no longer have. Stop them and remove their files. */
  readonly forget: readonly string[];
  /** Allocations whose stop a snapshot restore has discarded. They stop anyway, and must be replaced. */
  readonly wantedAgain: readonly string[];
  /** Allocations whose status is out of date on the servers, and must be reported again. */
  readonly report: readonly string[];
}

export function decideChanges(message: NodeAllocations, local: ReadonlyMap<string, LocalAllocation>): Changes {
  const start: AssignedAllocation[] = [];
  const update: AssignedAllocation[] = [];
  const stop: AssignedAllocation[] = [];
  const unseen: AssignedAllocation[] = [];
  const wantedAgain: string[] = [];
  const report: string[] = [];
  for (const assigned of message.Allocations) {
    const here = local.get(assigned.ID);
    const run = assigned.DesiredStatus === "run";
    if (here === undefined) {
      if (!isTerminal(assigned.ClientStatus)) (run ? start : unseen).push(assigned);
      continue;
    }
    // The status "unknown" means that the servers marked the node as disconnected, and await a new report.
    const isAsked = (message.Full && !isTerminal(assigned.ClientStatus)) || assigned.ClientStatus === "unknown";
    const checksDiffer =
      run && !here.terminal && !sameMessage("FailingChecks", here.failingChecks, assigned.FailingChecks);
    if ((isAsked && here.clientStatus !== assigned.ClientStatus) || checksDiffer) report.push(here.id);
    if (run && here.wasStopRequested && assigned.AllocModifyIndex > here.index) wantedAgain.push(here.id);
    if (here.terminal || assigned.AllocModifyIndex < here.index) continue;
    if (!run) stop.push(assigned);
    else if (assigned.AllocModifyIndex > here.index) update.push(assigned);
  }
  return { start, update, stop, unseen: inChainOrder(unseen), wantedAgain, report, ...missingFrom(message, local) };
}

/** Puts each allocation after the one that it replaces, whose runner it has to wait for. */
function inChainOrder(allocations: readonly AssignedAllocation[]): AssignedAllocation[] {
  const left = new Map(allocations.map((it) => [it.ID, it]));
  return allocations.flatMap(({ ID }) => {
    const chain: AssignedAllocation[] = [];
    for (let it = left.get(ID); it !== undefined; it = left.get(it.PreviousAllocation)) {
      left.delete(it.ID);
      chain.unshift(it);
    }
    return chain;
  });
}

/** The final report for an `unseen` allocation. It has no task states, so batch work does not count as done. */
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
