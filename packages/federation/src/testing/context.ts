import type { Member } from "@steppe/control/internal";
import { decideFailover } from "../failover/decide.ts";
import type { LoopContext } from "../loop.ts";

export const ALL_HEARD: LoopContext["nodes"] = { isHeard: () => true, isSilent: () => false, heardAgoMs: () => 0 };

/** For a test server that leads: all regions are known, and all its nodes are heard. */
export function contextOf(
  { view, propose, onApplied, clock, logger }: Member,
  links: Pick<LoopContext, "region" | "route" | "knownRegions" | "liveRegions">,
): LoopContext {
  const fixed = { nodes: ALL_HEARD, decideFailover, supportsQueuedWrites: () => true };
  return { ...links, ...fixed, state: view, propose, onApplied, clock, logger, membershipOf: () => "known" };
}
