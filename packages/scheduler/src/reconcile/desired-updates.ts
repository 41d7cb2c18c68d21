import { DesiredUpdates } from "@steppe/proto";
import { STOP } from "../plan/stop-reasons.ts";
import type { GroupChanges, Stop, Wanted } from "./changes.ts";
import { present } from "./disconnect.ts";
import type { Sorted } from "./group.ts";
import { followsPolicy } from "./rules.ts";

type Counted = Omit<GroupChanges, "desired" | "complete">;

/**
 * Counts a group's allocations by kind of change. Wanted allocations count even if their placement fails, so placed +
 * queued = Place + Migrate + Canary + DestructiveUpdate.
 */
export function desiredUpdates(changes: Counted, sorted: readonly Sorted[]): DesiredUpdates {
  const { stops, inPlace, staying, wanted, later, disconnects, reconnects } = changes;
  const moved = stops.filter(({ reason, allocation }) => reason === STOP.migrating && !followsPolicy(allocation));
  const leaving = new Set(moved.map(({ allocation }) => allocation));
  const destructive = wanted.filter(isUpdate).length;
  const canaries = wanted.filter((it) => it.canary === true && !(it.previous && leaving.has(it.previous))).length;
  return DesiredUpdates.create({
    Ignore: staying.length - inPlace.length + sorted.reduce((sum, it) => sum + ignoredCount(it), 0),
    Place: wanted.length - destructive - canaries - leaving.size,
    Migrate: leaving.size,
    Stop: stops.length - leaving.size,
    InPlaceUpdate: inPlace.length,
    DestructiveUpdate: destructive,
    Canary: canaries,
    Disconnect: disconnects.length,
    Reconnect: reconnects.length,
    RescheduleNow: wanted.filter(({ stop }) => stop?.reason === STOP.rescheduled).length,
    RescheduleLater: later.length,
  });
}

/** The counts for a removed group, or for a group of a stopped job. */
export function onlyStops(stops: readonly Stop[]): DesiredUpdates {
  return DesiredUpdates.create({ Stop: stops.length });
}

const isUpdate = ({ stop }: Wanted): boolean => stop?.reason === STOP.updating;

/**
 * Number of allocations that count towards the group's size but need no action, such as completed batch allocations.
 */
const ignoredCount = (sorted: Sorted): number =>
  present(sorted).length - sorted.keep.length - sorted.migrate.length - sorted.retire.length;
