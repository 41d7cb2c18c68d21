import { sameMessage } from "@steppe/model";
import type { Node } from "@steppe/proto";
import { isUsable } from "./nodes.ts";

/** The fields that say nothing about which allocations suit a node. Every other field counts, also a future one. */
const NOT_OFFERED = {
  SecretID: "",
  HTTPAddr: "",
  Status: "",
  StatusDescription: "",
  StatusUpdatedAt: 0,
  SchedulingEligibility: "",
  Drain: false,
  DrainStrategy: undefined,
  LastDrain: undefined,
  Events: [],
  LastMissedHeartbeatIndex: 0,
  ModifyIndex: 0,
} satisfies Partial<Node>;

/**
 * Whether the scheduler may now decide differently about the node: it became usable, or what it offers has changed.
 * This one rule evaluates system jobs and unblocks evaluations.
 */
export function affectsPlacement(before: Node | undefined, after: Node): boolean {
  if (before === undefined) return isUsable(after);
  return (isUsable(after) && !isUsable(before)) || !offersSame(before, after);
}

/** `sameMessage` skips the fields that the API hides. */
function offersSame(one: Node, other: Node): boolean {
  return (
    sameMessage("Node", offerOf(one), offerOf(other)) &&
    sameMessage("HostVolume", one.DynamicVolumes, other.DynamicVolumes)
  );
}

function offerOf(node: Node): Node {
  const drivers = Object.entries(node.Drivers).map(([name, { Detected, Healthy }]) => [name, { Detected, Healthy }]);
  return { ...node, ...NOT_OFFERED, Drivers: Object.fromEntries(drivers) };
}
