import { partitionHiding } from "../../api/faults.ts";
import { isAgentDown } from "../../api/request.ts";
import { about } from "../../regions.ts";

/**
 * The state of a region that does not answer. Other regions are read through the agent that serves the page, so while
 * that is down or partitioned, they may well be healthy.
 */
export function absenceOf(region: string): "unreachable" | "unknown" | "not visible" {
  if (isAgentDown.value && region !== about.value.Region) return "unknown";
  return partitionHiding(region) === undefined ? "unreachable" : "not visible";
}
