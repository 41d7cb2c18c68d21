// Anti-entropy for multiregion jobs. Pure. A region can miss a registration: it is wiped or restored from an older
// snapshot, or the sending region dies. So each leader compares registrations with the other regions, and redelivers
// the missing ones. A registration that was stopped or reverted here is never delivered from here; the last good
// version (the one reverted to, or the last that deployed successfully) is sent instead.

import { type Clock, regionsOf } from "@steppe/model";
import type { OweAgain, OwedCopies } from "@steppe/proto";
import { type JobKey, type StateView, stopCovers } from "@steppe/state";
import { isReverted } from "./regional-jobs/differences.ts";
import { isRegistration, lastGoodRegistration } from "./regional-jobs/registrations.ts";
import type { Timers } from "./timers.ts";
import { REGISTRATIONS_EVERY_MS } from "./view/polled-peer.ts";
import type { FederationView } from "./view/view.ts";

type Registrations = ReadonlyMap<JobKey, number>;

/**
 * A job's registrations are ordered by a number (`Rollout`) that grows by at least 1024. Subtracting half of that gives
 * a number between two registrations.
 */
const JUST_BEFORE = 512;

export interface Redelivery extends Omit<OweAgain, "Term"> {
  /**
   * Each job's last good version, sent in place of a registration that was stopped or reverted here. Sent once: the
   * next comparison of the two regions' registrations acts as the retry.
   */
  readonly standIns: readonly OwedCopies[];
}

interface Comparison {
  readonly compared: Registrations;
  /** Since when each registration, named by job and number, has been missing. */
  readonly missingSinceMs: ReadonlyMap<string, number>;
}

/** Remembers the last comparison of the local region's job registrations with each other region's. */
export class Convergence {
  readonly #timers: Pick<Timers, "of">;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #last: Map<string, Comparison> = new Map();

  constructor(timers: Pick<Timers, "of">, clock: Pick<Clock, "monotonicMs">) {
    this.#timers = timers;
    this.#clock = clock;
  }

  /**
   * The registrations to queue again for delivery to each other region. That region must lack a registration in two
   * consecutive comparisons: the first time, the region where it was submitted may still be delivering it, in order
   * with its queued writes. A new leader compares at once, so an earlier leader's comparison counts once it is as old
   * as the usual interval.
   */
  redeliveries(view: FederationView, state: StateView): Redelivery[] {
    const nowMs = this.#clock.monotonicMs();
    return [...view.peers].flatMap(([Region, { registrations: compared }]) => {
      if (compared === undefined) return [];
      const timers = this.#timers.of(`registrations missing in ${Region}`);
      const save = ({ missingSinceMs }: Comparison) =>
        timers.save(() => [...missingSinceMs].map(([name, sinceMs]) => [name, nowMs - sinceMs]));
      const last = this.#last.get(Region);
      if (compared === last?.compared) {
        save(last);
        return [];
      }
      const inherited = last === undefined ? timers.load() : undefined;
      const missingSinceMs = new Map<string, number>();
      const Jobs: JobKey[] = [];
      for (const [key, rollout] of missingIn(Region, compared, state)) {
        const name = `${key} ${rollout}`;
        const inheritedMs = inherited?.get(name) ?? 0;
        missingSinceMs.set(name, last?.missingSinceMs.get(name) ?? nowMs - inheritedMs);
        if (last?.missingSinceMs.has(name) || inheritedMs >= REGISTRATIONS_EVERY_MS) Jobs.push(key);
      }
      this.#last.set(Region, { compared, missingSinceMs });
      save({ compared, missingSinceMs });
      return { Region, Jobs, standIns: standInsFor(Region, compared, state) };
    });
  }
}

/** The registrations and `-global` stops that `region` lacks, except those already queued for delivery to it. */
export function missingIn(region: string, there: Registrations, state: StateView): Registrations {
  const missing = [...state.registrations].filter(([key, { Write, Rollout }]) => {
    if (Write === undefined || (there.get(key) ?? 0) >= Rollout || isWithdrawn(state, key, Write)) return false;
    // Send a stop only to regions that have the multiregion job. Elsewhere, a job with that ID is unrelated.
    const isConcerned =
      Write.Job === undefined ? there.has(key) && stopCovers(Write, region) : regionsOf(Write.Job).includes(region);
    return isConcerned && !state.owed.byJob.get(key)?.Regions.includes(region);
  });
  return new Map(missing.map(([key, { Rollout }]) => [key, Rollout]));
}

/**
 * For each job whose newest registration was stopped or reverted here: the version reverted to, or else the last that
 * deployed successfully, if `region` lacks that version.
 */
export function standInsFor(region: string, there: Registrations, state: StateView): OwedCopies[] {
  return [...state.registrations].flatMap(([key, { Write, Rollout }]) => {
    const has = there.get(key) ?? 0;
    const good = has < Rollout && Write && isWithdrawn(state, key, Write) && lastGoodRegistration(state, key, region);
    if (!good) return [];
    if (has < good.Rollout) return good;
    // A region that has a global stop from after the good version accepts only registrations with a higher number
    // (`Rollout`) than that stop, so renumber the good version to just below the newest registration.
    const isStopped = has < Rollout - JUST_BEFORE && !isRegistration(state, key, has);
    return isStopped ? { ...good, Rollout: Rollout - JUST_BEFORE } : [];
  });
}

/**
 * The registrations queued for other regions that must be dropped undelivered, because their job was stopped or
 * reverted here.
 */
export function withdrawals(state: StateView): OwedCopies[] {
  return [...state.owed.byJob].flatMap(([key, write]) => (isWithdrawn(state, key, write) ? write : []));
}

function isWithdrawn({ jobs }: StateView, key: JobKey, write: OwedCopies): boolean {
  const entry = jobs.byKey.get(key);
  if (write.Job === undefined || entry === undefined) return false;
  const wasStoppedSince = entry.job.Stop && !write.Job.Stop && entry.job.Version !== entry.rolloutVersion;
  return wasStoppedSince || isReverted(entry);
}
