import { isDown, partitionHiding } from "../../api/faults.ts";
import { agentLostSince, isUnreachable } from "../../api/region-states.ts";

/**
 * Undefined for a reachable region. Regions are read through the agent that serves the page, so while that is lost or
 * partitioned, they may well be healthy.
 */
export function absenceOf(region: string): "unreachable" | "unknown" | "not visible" | undefined {
  if (agentLostSince.value !== undefined) return isDown(region) ? "unreachable" : "unknown";
  if (!isUnreachable(region)) return undefined;
  return partitionHiding(region) === undefined ? "unreachable" : "not visible";
}
