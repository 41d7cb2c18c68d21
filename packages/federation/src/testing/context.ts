import type { Member } from "@steppe/leader/internal";
import type { LoopContext } from "../loop.ts";
import { planJob } from "../plan/plan.ts";
import { LEASE_RULES } from "../singleton/rules.ts";
import { Singletons } from "../singleton/singletons.ts";
import { Timers } from "../timers.ts";

export const ALL_HEARD: LoopContext["nodes"] = { isHeard: () => true, isSilent: () => false, heardAgoMs: () => 0 };

/** The loop context for a test leader: all regions are known, and all nodes send heartbeats. */
export function contextOf(
  { name: server, view, bus, propose, onApplied, clock, random, logger }: Member,
  links: Pick<LoopContext, "region" | "route" | "knownRegions" | "liveRegions">,
  stopping: AbortSignal = new AbortController().signal,
): LoopContext {
  const shared = { ...links, nodes: ALL_HEARD, state: view, propose, onApplied, clock };
  const singletons = new Singletons({ ...shared, rules: LEASE_RULES, catchUp: async () => undefined });
  return {
    ...shared,
    singletons,
    timers: new Timers({ server, bus, clock, logger }, stopping),
    random,
    logger,
    planJob,
    lastGoodRegistration: () => undefined,
    membershipOf: () => "known",
  };
}
