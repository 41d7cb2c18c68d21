import { type ProcessInfo, type Role, STOP_ORDER } from "../process.ts";
import type { Fault } from "./active-faults.ts";
import { OPERATIONS, type OperationKind, takesDown } from "./operations.ts";

/**
 * Faults with a higher rank are undone first. A server cannot start while its NATS is down, stalled or partitioned, so
 * the faults that took processes down are undone after the others, beginning with NATS. `kind` is undefined for a
 * user-defined fault, and `role` for a fault on a whole region.
 */
export function undoRank(kind: OperationKind | undefined, role: Role | undefined): number {
  // Undo a drain last, because only a region that is up again can end its drain.
  if (kind !== undefined && OPERATIONS[kind].scope === "region") return -2;
  if (kind === undefined || !takesDown(kind)) return STOP_ORDER.length;
  // Undo a fault on a whole region after the faults on its single processes, so that all its processes start together.
  return role === undefined ? -1 : STOP_ORDER.indexOf(role);
}

interface Faulty {
  readonly faults: readonly Fault[];
  readonly processes: readonly Pick<ProcessInfo, "id" | "role">[];
  undo(id: number): Promise<void>;
}

/** Undoes the chosen faults by rank, and within a rank the newest first. `onError` lets it go on after a failure. */
export async function undoInOrder(
  cluster: Faulty,
  isChosen: (fault: Fault) => boolean,
  onError?: (error: Error, fault: Fault) => void,
): Promise<void> {
  const rank = ({ operation }: Fault): number =>
    undoRank(
      operation.kind,
      cluster.processes.find(({ id }) => "target" in operation && id === operation.target)?.role,
    );
  const newestFirst = cluster.faults.filter(isChosen).reverse();
  for (const fault of newestFirst.sort((a, b) => rank(b) - rank(a))) {
    // One undo can end other faults.
    if (!cluster.faults.some((it) => it.id === fault.id && isChosen(it))) continue;
    await cluster.undo(fault.id).catch(onError && ((error) => onError(error, fault)));
  }
}
