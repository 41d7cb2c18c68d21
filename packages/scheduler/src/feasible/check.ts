import type { Node } from "@steppe/proto";

/** A feasibility check: a condition that a node must meet, regardless of what runs on the node. */
export interface Check {
  /** The key under which the `ConstraintFiltered` metric counts the rejected nodes. */
  readonly reason: string;
  /** Whether the result is the same for all nodes of a computed class, and so can be cached by class. */
  readonly byClass: boolean;
  accepts(node: Node): boolean;
}
