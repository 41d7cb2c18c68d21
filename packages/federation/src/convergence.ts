// Keeps the outbox in line with the view. Pure. A delivered registration can be lost again: a region is restored from an
// older snapshot or wiped, or the region that was to deliver it dies. So each leader compares registrations with the
// other regions, and delivers what they lack. What was stopped or reverted here is never delivered from here: the
// last good version goes in its place.

import { regionsOf } from "@steppe/model";
import type { OweAgain, OwedCopies } from "@steppe/proto";
import { type JobKey, type StateView, stopCovers } from "@steppe/state";
import { isReverted } from "./regional-jobs/differences.ts";
import { isRegistration, lastGoodRegistration } from "./regional-jobs/registrations.ts";
import type { FederationView } from "./view/view.ts";

type Registrations = ReadonlyMap<JobKey, number>;

/** Half the least step between two registrations. */
const JUST_BEFORE = 512;

export interface Redelivery extends Omit<OweAgain, "Term"> {
  /** To be sent once, since the next comparison finds them again. */
  readonly standIns: readonly OwedCopies[];
}

/** Lives for one term. */
export class Convergence {
  readonly #last: Map<string, { readonly compared: Registrations; readonly missing: Registrations }> = new Map();

  /**
   * What has to go into the outbox again. A registration has to be missing twice in a row: the first time it may be on
   * its way from the region that received it, in order with that region's queued writes.
   */
  redeliveries(view: FederationView, state: StateView): Redelivery[] {
    return [...view.peers].flatMap(([Region, { registrations: compared }]) => {
      const last = this.#last.get(Region);
      if (compared === undefined || compared === last?.compared) return [];
      const missing = missingIn(Region, compared, state);
      this.#last.set(Region, { compared, missing });
      const Jobs = [...missing].flatMap(([key, rollout]) => (last?.missing.get(key) === rollout ? key : []));
      return { Region, Jobs, standIns: standInsFor(Region, compared, state) };
    });
  }
}

/** What the region should have, and is not in the outbox for it. */
export function missingIn(region: string, there: Registrations, state: StateView): Registrations {
  const missing = [...state.registrations].filter(([key, { Write, Rollout }]) => {
    if (Write === undefined || (there.get(key) ?? 0) >= Rollout || isWithdrawn(state, key, Write)) return false;
    // A stop goes only where the multiregion job is. Elsewhere, a job of that ID is somebody else's.
    const isConcerned =
      Write.Job === undefined ? there.has(key) && stopCovers(Write, region) : regionsOf(Write.Job).includes(region);
    return isConcerned && !state.owed.byJob.get(key)?.Regions.includes(region);
  });
  return new Map(missing.map(([key, { Rollout }]) => [key, Rollout]));
}

/** The last good version of each job whose newest registration is withdrawn here, and that the region has no version of. */
export function standInsFor(region: string, there: Registrations, state: StateView): OwedCopies[] {
  return [...state.registrations].flatMap(([key, { Write, Rollout }]) => {
    const has = there.get(key) ?? 0;
    const good = has < Rollout && Write && isWithdrawn(state, key, Write) && lastGoodRegistration(state, key, region);
    if (!good) return [];
    if (has < good.Rollout) return good;
    // The region has a later global stop, and takes only what is later than that.
    const isStopped = has < Rollout - JUST_BEFORE && !isRegistration(state, key, has);
    return isStopped ? { ...good, Rollout: Rollout - JUST_BEFORE } : [];
  });
}

/** What has to leave the outbox undelivered. */
export function withdrawals(state: StateView): OwedCopies[] {
  return [...state.owed.byJob].flatMap(([key, write]) => (isWithdrawn(state, key, write) ? write : []));
}

function isWithdrawn({ jobs }: StateView, key: JobKey, write: OwedCopies): boolean {
  const entry = jobs.byKey.get(key);
  return write.Job !== undefined && entry !== undefined && (entry.job.Stop || isReverted(entry));
}
