// A global promotion marks a multiregion registration as promoted in each region. Each region's deployment then
// promotes itself, as with `auto_promote`, once its turn has come and its canaries are healthy.
import { recordOf } from "@steppe/model";
import type { Deployment, Job } from "@steppe/proto";
import type { State } from "../state.ts";
import { outboxTraceparent, type Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";
import { activeDeployment, runningDescription } from "./deployment-lifecycle.ts";

/**
 * Marks the job's newest registration as promoted, and puts it in the outbox for `regions`. Every region forwards a
 * promotion once, so that a returning region gets it even if the region that accepted it is lost by then.
 */
export function promoteRegistration(state: State, step: Step, job: JobState, regions: readonly string[]): void {
  const registration = state.registrations.get(job.key);
  if (registration?.Write?.Job === undefined || registration.Write.Promoted) return;
  const Write = { ...registration.Write, Promoted: true };
  state.registrations.set(job.key, { ...registration, Write });
  if (!isRegisteredVersion(job, job.job)) return;
  const pending = state.owed.byJob.get(job.key)?.Regions ?? [];
  state.putOutboxEntry({
    ...Write,
    Regions: [...new Set([...pending, ...regions])],
    Traceparent: outboxTraceparent(state, step),
  });
  const deployment = activeDeployment(state, job)?.deployment;
  if (deployment !== undefined) state.putDeployment(step, withPromotion(state, job, deployment));
}

/** Returns the current version's deployment, with `AutoPromote` set if the registration was promoted globally. */
export function withPromotion(state: State, job: JobState, deployment: Deployment): Deployment {
  if (!state.registrations.get(job.key)?.Write?.Promoted || !isRegisteredVersion(job, job.job)) return deployment;
  const groups = Object.entries(deployment.TaskGroups).map(
    ([name, it]) => [name, { ...it, AutoPromote: true }] as const,
  );
  const promoting = { ...deployment, TaskGroups: recordOf(new Map(groups)) };
  return promoting.Status === "running"
    ? { ...promoting, StatusDescription: runningDescription(promoting) }
    : promoting;
}

/** Whether the version is that of the newest registration, perhaps scaled since. */
export function isRegisteredVersion({ rollout, rolloutVersion }: JobState, version: Job | undefined): boolean {
  if (rollout === 0 || version === undefined || version.Stop) return false;
  return version.Version === rolloutVersion || version.Rollout === rollout;
}
