import type { Applied } from "@steppe/state";
import type { Situation } from "../situations.ts";

/** The situations that the outcomes and changes of one log entry show. */
export function* situationsOf({ entry, outcomes, changes }: Applied): Generator<Situation> {
  for (const { Index, Refusal, RejectedNodes } of outcomes) {
    // Only a request that was deduplicated has the outcome of an earlier entry.
    if (Index < changes.index) yield "repeated write";
    else if (Refusal?.Code === "stale-read") yield "stale optimistic read";
    else if (RejectedNodes.length > 0) yield "rejected plan";
  }
  for (const { before, after } of changes.regions.values()) {
    if (after?.Unreachable && !before?.Unreachable) yield "unreachable region";
    if (after?.Draining && !before?.Draining) yield "drained region";
  }
  for (const { before, after } of changes.failovers.values()) {
    const more = (after?.Covers.length ?? 0) - (before?.Covers.length ?? 0);
    if (more > 0) yield "takeover";
    if (more < 0 && entry.Commands.some(({ Kind }) => Kind?.$case === "SetFailovers")) yield "failback";
  }
  for (const { Status } of changes.deployments.values()) if (Status === "failed") yield "failed deployment";
}
