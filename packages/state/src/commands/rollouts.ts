// Rollouts of jobs that name their regions. Each region writes to its own log only: what others are to
// get is owed here until they have it.
import { DAY, isRegionalJob, regionsOf } from "@steppe/model";
import type { DeregisterJob, Outcome, OweAgain, OwedCopies, RegisterCopy, SettleCopies, StopCopy } from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import { FAILOVER_LOG_VERSION, REGIONAL_JOBS_LOG_VERSION, STOP_REGIONS_LOG_VERSION } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { deregisterJob } from "./deregister-job.ts";
import { keepMovedCounts } from "./failover.ts";
import { termPassed } from "./lease.ts";
import { promoteRegistration } from "./promote-registration.ts";
import { registerJob } from "./register-job.ts";

/** At today's nanoseconds a double cannot show a step of 1. */
const ROLLOUT_STEP = 1024;
/** A region that is restored from a snapshot older than this may bring a purged job back. */
const STOP_KEPT = 90 * DAY;

/** One that is not later than what is there changes nothing, so copies may come late, twice or out of order. */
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
  const outcome = registerJob(state, step, Register, !command.First);
  const job = state.jobs.get(Namespace, ID);
  if (outcome.Refusal !== undefined || job === undefined) return outcome;
  if (replaced && command.Owed) keepMovedCounts(state, step, job, replaced, command.Owed);
  job.rollout = Rollout;
  job.rolloutVersion = job.job.Version;
  if (state.logVersion >= REGIONAL_JOBS_LOG_VERSION) job.amend({ Rollout });
  state.jobs.classify(job);
  state.digest.number(Rollout);
  owe(state, command.Owed && { ...command.Owed, Promoted: false }, Rollout);
  if (command.Owed?.Promoted) promoteRegistration(state, step, job, command.Owed.Regions);
  return { ...outcome, Rollout };
}

/**
 * A global stop goes to every region, since one that the job no longer names may still run it. There it may meet another
 * job of the same ID: an ordinary one, or one that shares no region with the stopped job. That job is left alone.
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
    owe(state, command.Owed && { ...command.Owed, JobRegions }, Rollout);
    return { ...outcome, Rollout };
  };
  if (state.logVersion < STOP_REGIONS_LOG_VERSION) return recorded(stopHere(), []);

  const job = state.jobs.get(Namespace, JobID)?.job;
  const regionsHere = job !== undefined && isRegionalJob(job) ? regionsOf(job) : [];
  if (First) {
    if (regionsHere.length > 0) return recorded(stopHere(), regionsHere);
    if (job !== undefined) return deregisterJob(state, step, Deregister);
    return recorded(done(step), regionsOfPurged(state, Deregister, Region));
  }
  const JobRegions = command.Owed?.JobRegions ?? [];
  if (regionsHere.some((name) => stopCovers({ JobRegions }, name))) return recorded(stopHere(), JobRegions);
  // A registration may still be on its way to a region of the job. Elsewhere, the record would shut out another job's.
  return stopCovers({ JobRegions }, Region) ? recorded(done(step), JobRegions) : done(step);
}

/** Whether the stopped job names the region, or may. */
export function stopCovers({ JobRegions }: Pick<OwedCopies, "JobRegions">, region: string): boolean {
  return JobRegions.length === 0 || JobRegions.includes(region);
}

function stopAs(state: State, step: Step, command: DeregisterJob, rollout: number): Outcome {
  const outcome = deregisterJob(state, step, command);
  const job = state.jobs.get(command.Namespace, command.JobID);
  if (job !== undefined) {
    job.rollout = rollout;
    // What starts after a global stop must not fall back on what ran before it.
    for (const { Version } of job.versions.filter(({ Proved }) => Proved)) job.amendVersion(Version, { Proved: false });
    state.jobs.classify(job);
  }
  return outcome;
}

/** What is known of the regions of a job that is not here: nothing, if it never was. */
function regionsOfPurged(state: State, { Namespace, JobID }: DeregisterJob, region: string): string[] {
  const registration = state.registrations.get(jobKey(Namespace, JobID));
  return registration === undefined ? [] : (registration.Write?.JobRegions ?? [region]);
}

/** A user's comes later than all before, whatever the clocks of the regions say. */
function numberOf(
  state: State,
  { First, Rollout }: { readonly First: boolean; readonly Rollout: number },
  { Namespace, JobID }: { readonly Namespace: string; readonly JobID: string },
): number {
  if (!First) return Rollout;
  const known = [newestSeen(state, Namespace, JobID), state.owed.get(Namespace, JobID)?.Rollout ?? 0];
  const step = state.logVersion >= FAILOVER_LOG_VERSION ? ROLLOUT_STEP : 1;
  return Math.max(Rollout, ...known.map((it) => it + step));
}

function newestSeen({ jobs, registrations }: State, namespace: string, id: string): number {
  return Math.max(jobs.get(namespace, id)?.rollout ?? 0, registrations.get(jobKey(namespace, id))?.Rollout ?? 0);
}

/** In place of what was owed of an earlier registration or stop. */
function owe(state: State, owed: OwedCopies | undefined, Rollout: number): void {
  if (owed === undefined) return;
  state.putOwed({ ...owed, Rollout });
  if (state.logVersion < FAILOVER_LOG_VERSION) return;
  if (owed.Job === undefined) forgetOldStops(state);
  const Key = jobKey(owed.Namespace, owed.JobID);
  const Earlier = earlierRegistrations(state, Key);
  state.registrations.set(Key, { Key, Rollout, Write: { ...owed, Rollout, Regions: [] }, Earlier, Voters: [] });
}

/** What a start after a global stop, or a global revert, will need of the registrations that are being replaced. */
function earlierRegistrations({ logVersion, jobs, registrations }: State, key: JobKey): OwedCopies[] {
  const { Earlier = [], Write } = registrations.get(key) ?? {};
  const versions = jobs.byKey.get(key)?.versions;
  if (logVersion < REGIONAL_JOBS_LOG_VERSION || versions === undefined) return [];
  // The versions have their sources.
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
    if (write !== undefined) state.putOwed({ ...write, Regions });
  }
  state.touch(step, "failover", Region);
  return done(step);
}

export function settleCopies(state: State, step: Step, command: SettleCopies): Outcome {
  const { Term, Namespace, JobID, Rollout, Regions } = command;
  if (Term !== 0 && termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  const owed = state.owed.get(Namespace, JobID);
  if (owed === undefined || owed.Rollout !== Rollout) return done(step);
  state.putOwed({ ...owed, Regions: owed.Regions.filter((name) => !Regions.includes(name)) });
  return done(step);
}
