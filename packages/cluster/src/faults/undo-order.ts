import { type Role, STOP_ORDER } from "../process.ts";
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
