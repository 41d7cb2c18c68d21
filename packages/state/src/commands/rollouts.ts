// Registrations and global stops of multiregion jobs. Each region writes only to its own log: a write for other regions
// stays in the outbox (`state.owed`) until they have it. `Rollout`, a timestamp, orders a job's writes.
import { DAY, isRegionalJob, regionsOf } from "@steppe/model";
import type {
  DeregisterJob,
  Job,
  Outcome,
  OweAgain,
  OwedCopies,
  RegisterCopy,
  SettleCopies,
  StopCopy,
} from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import { logSupports } from "../log-version.ts";
import { currentDeployment } from "../start-version.ts";
import type { State } from "../state.ts";
import { done, outboxTraceparent, refuse, type Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";
import { failsOver } from "../wanted-count.ts";
import { deregisterJob } from "./deregister-job.ts";
import { keepLoweredCounts, keepMovedCounts } from "./failover.ts";
import { termPassed } from "./lease.ts";
import { promoteRegistration } from "./promote-registration.ts";
import { registerJob } from "./register-job.ts";
import { hasRestoredCounts } from "./scale-job.ts";

/** The increment of rollout numbers. They are Unix nanoseconds in a double, where adding 1 would round away. */
const ROLLOUT_STEP = 1024;
/** How long a global stop is remembered. A region restored from an older snapshot may bring a purged job back. */
const STOP_KEPT = 90 * DAY;

/**
 * Registers this region's part of a multiregion job. A registration that is not newer than the last one seen makes no
 * new version, so deliveries may be late, duplicated or out of order.
 */
export function registerCopy(state: State, step: Step, command: RegisterCopy): Outcome {
  const { Register } = command;
  if (Register?.Job === undefined) return refuse(step, "invalid", "Job must be specified");
  const { Namespace, ID } = Register.Job;
  const before = state.jobs.get(Namespace, ID);
  const Rollout = numberOf(state, command, { Namespace, JobID: ID });
  if (!command.First && newestSeen(state, Namespace, ID) >= Rollout) {
    if (command.Owed?.Promoted && before?.rollout === Rollout)
      promoteRegistration(state, step, before, command.Owed.Regions);
    return done(step, { JobModifyIndex: before?.job.JobModifyIndex ?? 0 });
  }
  const replaced = before?.job;
  // A failed deployment is final, so only a new version gives the same job another try.
  const isRetry =
    logSupports(state.logVersion, "rolloutRetry") &&
    replaced !== undefined &&
    currentDeployment(state, replaced)?.Status === "failed";
  const outcome = registerJob(state, step, Register, { isDelivered: !command.First, isRetry });
  const job = state.jobs.get(Namespace, ID);
  if (outcome.Refusal !== undefined || job === undefined) return outcome;
  if (replaced && command.Owed) keepMovedCounts(state, step, job, replaced, command.Owed);
  if (replaced && logSupports(state.logVersion, "regionalRollback") && mayHideMove(state, job, replaced))
    keepLoweredCounts(state, step, job, replaced);
  job.rollout = Rollout;
  job.rolloutVersion = job.job.Version;
  if (logSupports(state.logVersion, "regionalJobs")) job.amend({ Rollout });
  if (job.job.Stop && command.Owed?.Job?.Stop) clearProofs(job);
  state.jobs.classify(job);
  state.digest.number(Rollout);
  recordAndEnqueue(state, step, command.Owed && { ...command.Owed, Promoted: false }, Rollout);
  if (command.Owed?.Promoted) promoteRegistration(state, step, job, command.Owed.Regions);
  return { ...outcome, Rollout };
}

/**
 * Whether a registration may move counts without differing from the registration before it. A move that was undone can be
 * registered again. And without failover, a region does not know which counts the others have preserved.
 */
function mayHideMove(state: State, job: JobState, replaced: Job): boolean {
  const hasPreserved = state.registrations.get(job.key)?.Write?.Counts.some(({ Since }) => Since !== undefined);
  return hasRestoredCounts(job, replaced) || (hasPreserved === true && !failsOver(state, job.job));
}

/**
 * Applies a global stop. The stop goes to every region, since a region that the job no longer names may still run it.
 * An unrelated job with the same ID is left alone: a single-region job, or one that shares no region with the stopped
 * job.
 */
export function stopCopy(state: State, step: Step, command: StopCopy): Outcome {
  const { Deregister, First, Region } = command;
  if (Deregister === undefined) return refuse(step, "invalid", "missing job ID for deregistering");
  const { Namespace, JobID } = Deregister;
  const Rollout = numberOf(state, command, Deregister);
  if (!First && newestSeen(state, Namespace, JobID) >= Rollout) return done(step);
  const stopHere = () => stopAs(state, step, Deregister, Rollout);
  const recorded = (outcome: Outcome, JobRegions: string[]): Outcome => {
    state.digest.number(Rollout);
    recordAndEnqueue(state, step, command.Owed && { ...command.Owed, JobRegions }, Rollout);
    return { ...outcome, Rollout };
  };
  if (!logSupports(state.logVersion, "stopRegions")) return recorded(stopHere(), []);

  const job = state.jobs.get(Namespace, JobID)?.job;
  const regionsHere = job !== undefined && isRegionalJob(job) ? regionsOf(job) : [];
  if (First) {
    if (regionsHere.length > 0) return recorded(stopHere(), regionsHere);
    if (job !== undefined) return deregisterJob(state, step, Deregister);
    return recorded(done(step), regionsOfPurged(state, Deregister, Region));
  }
  const JobRegions = command.Owed?.JobRegions ?? [];
  if (regionsHere.some((name) => stopCovers({ JobRegions }, name))) return recorded(stopHere(), JobRegions);
  // In a region of the job, record the stop so that a registration still in flight is ignored. In any other region, the
  // record would block the registration of an unrelated job with the same ID.
  return stopCovers({ JobRegions }, Region) ? recorded(done(step), JobRegions) : done(step);
}

/** Whether the stopped job names the region. An empty list means unknown regions, and matches every region. */
export function stopCovers({ JobRegions }: Pick<OwedCopies, "JobRegions">, region: string): boolean {
  return JobRegions.length === 0 || JobRegions.includes(region);
}

function stopAs(state: State, step: Step, command: DeregisterJob, rollout: number): Outcome {
  const outcome = deregisterJob(state, step, command);
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job !== undefined) {
    job.rollout = rollout;
    clearProofs(job);
    state.jobs.classify(job);
  }
  return outcome;
}

/** A job restarted after a stop in all regions must not fall back to a version from before the stop. */
function clearProofs(job: JobState): void {
  for (const { Version } of job.versions.filter(({ Proved }) => Proved)) job.amendVersion(Version, { Proved: false });
}

/** The known regions of a job that is absent from this region. Empty (unknown) if it was never registered here. */
function regionsOfPurged(state: State, { Namespace, JobID }: DeregisterJob, region: string): string[] {
  const registration = state.registrations.get(jobKey(Namespace, JobID));
  return registration === undefined ? [] : (registration.Write?.JobRegions ?? [region]);
}

/** The command's rollout number. A user's write (`First`) is numbered above all known ones, despite clock skew. */
function numberOf(
  state: State,
  { First, Rollout }: { readonly First: boolean; readonly Rollout: number },
  { Namespace, JobID }: { readonly Namespace: string; readonly JobID: string },
): number {
  if (!First) return Rollout;
  const known = [newestSeen(state, Namespace, JobID), state.owed.get(Namespace, JobID)?.Rollout ?? 0];
  const step = logSupports(state.logVersion, "failover") ? ROLLOUT_STEP : 1;
  return Math.max(Rollout, ...known.map((it) => it + step));
}

function newestSeen({ jobs, registrations }: State, namespace: string, id: string): number {
  return Math.max(jobs.get(namespace, id)?.rollout ?? 0, registrations.get(jobKey(namespace, id))?.Rollout ?? 0);
}

/** Records a registration or stop as the job's newest, and puts it in the outbox in place of any earlier one. */
function recordAndEnqueue(state: State, step: Step, write: OwedCopies | undefined, Rollout: number): void {
  if (write === undefined) return;
  const pending = { ...write, Traceparent: outboxTraceparent(state, step) };
  state.putOutboxEntry({ ...pending, Rollout });
  if (!logSupports(state.logVersion, "failover")) return;
  if (pending.Job === undefined) forgetOldStops(state);
  const Key = jobKey(pending.Namespace, pending.JobID);
  const Earlier = earlierRegistrations(state, Key);
  const Write = { ...pending, Rollout, Regions: [] };
  state.registrations.set(Key, { Key, Rollout, Write, Earlier, Voters: [], GivenUpAs: "" });
}

/** The superseded registrations to keep for a global revert, or for a start after a global stop. */
function earlierRegistrations({ logVersion, jobs, registrations }: State, key: JobKey): OwedCopies[] {
  const { Earlier = [], Write } = registrations.get(key) ?? {};
  const versions = jobs.byKey.get(key)?.versions;
  if (!logSupports(logVersion, "regionalJobs") || versions === undefined) return [];
  // Drop the submitted source, which is already stored with the job version.
  const all = Write?.Job === undefined ? Earlier : [...Earlier, { ...Write, Submission: undefined }];
  return all.filter((it) => it === all.at(-1) || versions.some(({ Rollout }) => Rollout === it.Rollout));
}

function forgetOldStops({ registrations, time }: State): void {
  for (const { Key, Rollout, Write } of registrations.values()) {
    if (Write !== undefined && Write.Job === undefined && Rollout < time - STOP_KEPT) registrations.delete(Key);
  }
}

export function oweAgain(state: State, step: Step, { Term, Region, Jobs }: OweAgain): Outcome {
  if (termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  for (const key of Jobs) {
    const write = state.registrations.get(key)?.Write;
    const Regions = [...new Set([...(state.owed.byJob.get(key)?.Regions ?? []), Region])];
    if (write !== undefined) state.putOutboxEntry({ ...write, Regions });
  }
  state.touch(step, "failover", Region);
  return done(step);
}

export function settleCopies(state: State, step: Step, command: SettleCopies): Outcome {
  const { Term, Namespace, JobID, Rollout, Regions } = command;
  if (Term !== 0 && termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  const pending = state.owed.get(Namespace, JobID);
  if (pending === undefined || pending.Rollout !== Rollout) return done(step);
  state.putOutboxEntry({ ...pending, Regions: pending.Regions.filter((name) => !Regions.includes(name)) });
  return done(step);
}
