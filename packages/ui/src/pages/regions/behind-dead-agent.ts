import { isAgentDown } from "../../api/request.ts";
import { about } from "../../regions.ts";

/** Other regions are read through the agent that serves the page, so while that is down, they may well be reachable. */
export function isBehindDeadAgent(region: string): boolean {
  return isAgentDown.value && region !== about.value.Region;
}
