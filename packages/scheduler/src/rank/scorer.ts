/** Scores a node for the group's next allocation, taking the plan's earlier placements into account. */
export interface Scorer {
  /** The score's name in an allocation's metrics. */
  readonly name: string;
  /** Higher is better, normally from -1 to 1. NaN if the scorer does not apply to the node. */
  score(slot: number): number;
  /** True if `score` would return NaN for every node, so that the scorer can be skipped. */
  readonly isSilent: boolean;
}
