// Finds the submitted job behind a regional one, among the registrations that this region has stored.
import type { Job, OwedCopies } from "@steppe/proto";
import type { JobKey, JobView, StateView } from "@steppe/state";

/** A stored write that brings a job, as opposed to a global stop. */
export type Registration = OwedCopies & { readonly Job: Job };

/** Oldest first. Below the log version that stores them, only an undelivered one is known. */
function registrationsOf({ registrations, owed }: StateView, key: JobKey): Registration[] {
  const { Earlier = [], Write = owed.byJob.get(key) } = registrations.get(key) ?? {};
  return [...Earlier, Write].filter((it): it is Registration => it?.Job !== undefined);
}

/** From log version 9, it is known after a global stop too. */
export function newestRegistration(view: StateView, key: JobKey): Registration | undefined {
  return registrationsOf(view, key).at(-1);
}

/** The one that a version comes from. Versions from before log version 9 do not name theirs. */
export function registrationOf(view: StateView, entry: JobView, version: Job): Registration | undefined {
  const all = registrationsOf(view, entry.key);
  if (version.Rollout !== 0) return all.find(({ Rollout }) => Rollout === version.Rollout);
  return version.Version >= entry.rolloutVersion ? all.at(-1) : undefined;
}
