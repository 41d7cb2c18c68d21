import { own } from "@steppe/proto";
import type { Json } from "./api.ts";

/** The fewest tasks of this name that ran at once after the first stop or restart, according to their events. */
export function fewestRunning(allocations: readonly Json[], task: string): number {
  const events: Json[] = allocations.flatMap(
    (it) => own<Json>(it.TaskStates ?? {}, task)?.Events.map((event: Json) => ({ ...event, ID: it.ID })) ?? [],
  );
  const running = new Set<string>();
  let fewest = Number.POSITIVE_INFINITY;
  for (const { Type, ID } of events.sort((a, b) => a.Time - b.Time)) {
    if (Type === "Started") running.add(ID);
    if (Type !== "Killing" && Type !== "Restart Signaled") continue;
    running.delete(ID);
    fewest = Math.min(fewest, running.size);
  }
  return fewest;
}
