// Finds the submitted job from which a region's own job was derived, among the registrations that this region has
// stored.
import { regionsOf } from "@steppe/model";
import type { Job, OwedCopies } from "@steppe/proto";
import {
  failsOver,
  isSingleton,
  type JobKey,
  type JobView,
  lastGoodVersion,
  provedVersions,
  type StateView,
} from "@steppe/state";
import { isReverted } from "./differences.ts";

/** A stored write to all regions of a job that submits the job, as opposed to one that stops it (a global stop). */
export type Registration = OwedCopies & { readonly Job: Job };

/**
 * Oldest first. Of the registrations that were stored before log version 6, only one that still awaits delivery to
 * other regions is known.
 */
export function storedRegistrations({ registrations, owed }: StateView, key: JobKey): Registration[] {
  const { Earlier = [], Write = owed.byJob.get(key) } = registrations.get(key) ?? {};
  return [...Earlier, Write].filter((it): it is Registration => it?.Job !== undefined);
}

/** Whether `rollout` is the number of a registration, as opposed to a global stop, that this region has stored. */
export function isRegistration(view: StateView, key: JobKey, rollout: number): boolean {
  return storedRegistrations(view, key).some(({ Rollout }) => Rollout === rollout);
}

/** Undefined for a job that was stopped in all regions before log version 9. */
export function newestRegistration(view: StateView, key: JobKey): Registration | undefined {
  return storedRegistrations(view, key).at(-1);
}

/**
 * The registration that a job version comes from. A job version that was written before log version 9 does not record
 * its registration's number: its `Rollout` is 0.
 */
export function registrationOf(view: StateView, entry: JobView, version: Job): Registration | undefined {
  const all = storedRegistrations(view, entry.key);
  if (version.Rollout !== 0) return all.find(({ Rollout }) => Rollout === version.Rollout);
  return version.Version >= entry.rolloutVersion ? all.at(-1) : undefined;
}

/** The registration that this region has reverted to, if any, and then the newest. */
export function registrationsInForce(view: StateView, entry: JobView): Registration[] {
  const reverted = isReverted(entry) ? registrationOf(view, entry, entry.job) : undefined;
  return [reverted, newestRegistration(view, entry.key)].filter((it) => it !== undefined);
}

/**
 * The current job, and the submitted jobs of the newest registration and of any that this region has reverted to. After
 * a revert here, these together name both the regions that the newest registration added and the regions that it
 * dropped.
 */
export function jobsInForce(view: StateView, entry: JobView): Job[] {
  return [entry.job, ...registrationsInForce(view, entry).map(({ Job }) => Job)];
}

/**
 * The registration to send to a region that has no version to run: the one that this region has reverted to, or else,
 * for a singleton or a job with failover, the last one that some region has deployed with healthy instances.
 */
export function lastGoodRegistration(view: StateView, key: JobKey, region: string): Registration | undefined {
  const entry = view.jobs.byKey.get(key);
  if (entry === undefined) return undefined;
  const proved = provedVersions(entry);
  const lastGood = lastGoodVersion(entry);
  const moves = failsOver(view, entry.job) || isSingleton(view, entry.job);
  // The local region still reports the later registration that it reverted, so the receiving region would take this
  // version for superseded, and not deploy it unless it is proved healthy. Jobs without deployments are never held back
  // in this way.
  const mayStart = proved.includes(entry.job) || entry.job.TaskGroups.every(({ Update }) => !Update?.MaxParallel);
  const version =
    isReverted(entry) && mayStart
      ? entry.job
      : moves
        ? proved.findLast((it) => it === entry.job || it === lastGood)
        : undefined;
  const registration = version && registrationOf(view, entry, version);
  if (version === undefined || registration === undefined || !regionsOf(registration.Job).includes(region))
    return undefined;
  return { ...registration, Promoted: false, Job: { ...registration.Job, Proved: proved.includes(version) } };
}
