// This region as the holder of a singleton's lease. An allocation starts only after it is admitted to the lease's list,
// and the log orders admissions against the lease's end. So once a lease is no longer held and its list is empty, none
// of its tasks is running.
import { ALLOCATION_DESCRIPTIONS } from "@steppe/model";
import {
  type AdmitAllocation,
  DeregisterJob,
  type Job,
  type LeaseRecord,
  type MissedLaunch,
  type Outcome,
  type SingletonLease,
  type UpdateLease,
} from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import type { AllocationView, JobView, StateView } from "../view.ts";
import { leaseKeyOf } from "../wanted-count.ts";
import { followCounts } from "./deployment-totals.ts";
import { deregisterJob } from "./deregister-job.ts";
import { createEvaluation } from "./evaluations.ts";
import { launchChild } from "./launch-periodic.ts";
import { termPassed } from "./lease.ts";
import { sameLease } from "./singleton-votes.ts";

const MISSED_KEPT = 16;
const LEASES_KEPT = 10;
/** Within an epoch, a lease's status only advances in this order. */
const STATUSES = ["held", "stopping", "ended"];

export function updateLease(state: State, step: Step, command: UpdateLease): Outcome {
  const { Term, Namespace, JobID, Ballot, Status, Reason } = command;
  if (Term !== 0 && termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  const key = jobKey(Namespace, JobID);
  const before = state.singletons.get(key);
  const same = sameLease(before?.Ballot, Ballot) ? before : undefined;
  const mayFollow = same
    ? STATUSES.indexOf(Status) >= STATUSES.indexOf(same.Status)
    : Term !== 0 && (before === undefined || before.Status === "ended");
  if (!mayFollow) return refuse(step, "refused", "the singleton's lease has changed meanwhile");
  // A leader that missed the command's outcome proposes the same launch times again.
  const isRepeat =
    command.Missed.length + command.Launch > 0 && (Ballot?.Accounted ?? 0) <= (same?.Ballot?.Accounted ?? 0);
  if (isRepeat) return done(step);

  const interrupted = Status === "held" ? [] : stopLaunches(state, step, key, same, Reason);
  const Missed = [...(before?.Missed ?? []), ...command.Missed, ...interrupted].slice(-MISSED_KEPT);
  const Since = same?.Status === Status ? same.Since : step.time;
  const Allocations = same?.Allocations ?? [];
  const History = logSupports(state.logVersion, "failoverHistory") ? historyAfter(before, command, step.time) : [];
  const launches = same ? [] : command.MadeUp;
  const outcome = {
    Short: command.Short || (same?.Short ?? false),
    MadeUp: [...(before?.MadeUp ?? []), ...launches].slice(-MISSED_KEPT),
  };
  state.putSingleton(step, {
    Namespace,
    JobID,
    Ballot,
    Status,
    Reason,
    Since,
    Allocations,
    AdmittedLaunches: Status === "held" ? (same?.AdmittedLaunches ?? []) : [],
    Missed,
    History,
    ...outcome,
  });

  const job = state.jobs.byKey.get(key);
  if (job === undefined || job.job.Stop) return done(step);
  if (job.job.Periodic !== undefined) {
    for (const time of launches) launchChild(state, step, job, time);
    return command.Launch === 0 ? done(step) : launchChild(state, step, job, command.Launch);
  }
  followCounts(state, step, job);
  createEvaluation(state, step, job.job, "region-failover");
  state.refreshStatus(step, job);
  return done(step);
}

function historyAfter(before: SingletonLease | undefined, command: UpdateLease, Time: number): LeaseRecord[] {
  const { Ballot, Status, Reason } = command;
  const { Holder = "", Epoch = 0 } = Ballot ?? {};
  const history = before?.History ?? [];
  if (Status !== "held") return history.map((it) => (it.Epoch === Epoch ? { ...it, EndReason: Reason } : it));
  if (sameLease(before?.Ballot, Ballot)) return history;
  return [...history, { Holder, Epoch, Time, Reason, EndReason: "" }].slice(-LEASES_KEPT);
}

/**
 * Stops the running children of a periodic singleton and returns them as missed launches. They must not resume when the
 * region regains the lease. All jobs are searched, because the parent may have been purged.
 */
function stopLaunches(
  state: State,
  step: Step,
  key: JobKey,
  lease: SingletonLease | undefined,
  reason: string,
): MissedLaunch[] {
  const launches = [...state.jobs.byKey.values()].filter(
    ({ job }) => job.ParentID !== "" && job.Status !== "dead" && !job.Stop && leaseKeyOf(job) === key,
  );
  return launches.map((launch) => {
    const { Namespace, ID } = launch.job;
    const isUnstarted =
      logSupports(state.logVersion, "plan") && lease?.Status === "held" && !wasAdmitted(launch, lease);
    deregisterJob(state, step, DeregisterJob.create({ Namespace, JobID: ID }));
    const missed = interruption(ID, reason);
    return isUnstarted
      ? { ...missed, Reason: `it did not start: ${reason}`, UnstartedIn: lease.Ballot?.Epoch ?? 0 }
      : missed;
  });
}

/**
 * Whether any allocation of this periodic launch was granted the lease. Only the record tells that of a lost allocation
 * whose node has since reported its end. The other signs cover admissions from before log version 15.
 */
function wasAdmitted(
  { job, allocations, summary }: JobView,
  { Allocations, AdmittedLaunches }: SingletonLease,
): boolean {
  if (AdmittedLaunches.includes(job.ID)) return true;
  const isListed = ({ ID }: AllocationView) => Allocations.some((it) => it.ID === ID);
  const hasEnded = ({ ClientStatus }: AllocationView) => ClientStatus === "complete" || ClientStatus === "failed";
  return (
    [...allocations].some((it) => isListed(it) || hasEnded(it)) ||
    Object.values(summary.Summary).some((it) => it.Complete + it.Failed > 0)
  );
}

function interruption(launchId: string, reason: string): MissedLaunch {
  const time = Number(launchId.slice(launchId.lastIndexOf("-") + 1)) * 1e9;
  return { From: time, To: time, Reason: `it was stopped before its end: ${reason}`, UnstartedIn: 0 };
}

export function admitAllocation(state: State, step: Step, { AllocID }: AdmitAllocation): Outcome {
  const allocation = state.allocations.get(AllocID);
  if (allocation === undefined) return refuse(step, "refused", "the allocation is not known");
  const lease = state.singletons.get(leaseKeyOf(allocation.Job));
  if (lease?.Allocations.some(({ ID }) => ID === AllocID)) return done(step);
  const problem = admissionProblem(state, allocation);
  if (lease === undefined || problem !== undefined) return refuse(step, "refused", problem ?? "");
  const { ID, Name, NodeID } = allocation;
  const AdmittedLaunches = admittedLaunchesWith(state, lease, allocation.Job);
  state.putSingleton(step, { ...lease, Allocations: [...lease.Allocations, { ID, Name, NodeID }], AdmittedLaunches });
  return done(step);
}

function admittedLaunchesWith({ jobs, logVersion }: State, { AdmittedLaunches }: SingletonLease, job: Job): string[] {
  if (job.ParentID === "" || !logSupports(logVersion, "admittedLaunches")) return AdmittedLaunches;
  const isUnfinished = (id: string) => (jobs.get(job.Namespace, id)?.job.Status ?? "dead") !== "dead";
  return [...new Set([...AdmittedLaunches.filter(isUnfinished), job.ID])];
}

/** Why an allocation of a singleton may not start now. */
export function admissionProblem(
  { singletons, logVersion }: StateView,
  allocation: AllocationView,
): string | undefined {
  const lease = singletons.get(leaseKeyOf(allocation.Job));
  if (lease?.Status !== "held") return "the region does not hold the lease";
  if (allocation.terminal) return "the allocation has been stopped";
  const { Job } = allocation;
  // An allocation of a group that this version renamed or removed may do the same work, so it must end first too.
  const isOfOtherVersion = (name: string) =>
    logSupports(logVersion, "plan") &&
    Job.ParentID === "" &&
    !Job.TaskGroups.some((it) => name.includes(`.${it.Name}[`));
  const previous = lease.Allocations.find(({ Name }) => Name === allocation.Name || isOfOtherVersion(Name));
  return previous && `allocation ${previous.ID} has not ended yet`;
}

/** The lease under which an allocation was admitted, even if the allocation has been purged since. */
export function leaseAdmitting({ singletons, allocations }: StateView, id: string): SingletonLease | undefined {
  const job = allocations.get(id)?.Job;
  const candidates = job === undefined ? [...singletons.values()] : [singletons.get(leaseKeyOf(job))];
  return candidates.find((it) => it?.Allocations.some(({ ID }) => ID === id));
}

/**
 * Removes an allocation from its singleton's lease once its node reports its end. Only the node's report counts: an
 * allocation that the servers marked lost may still be running.
 */
export function noteEnded(state: State, step: Step, id: string, clientStatus: string): void {
  if (state.singletons.size === 0 || (clientStatus !== "complete" && clientStatus !== "failed")) return;
  const lease = leaseAdmitting(state, id);
  if (lease) state.putSingleton(step, { ...lease, Allocations: lease.Allocations.filter(({ ID }) => ID !== id) });
  const allocation = state.allocations.get(id);
  if (allocation?.DesiredDescription === ALLOCATION_DESCRIPTIONS.drained) noteDrained(state, step, allocation.Job);
}

/** Records a drained launch as missed. As in Nomad, a batch allocation stopped by a node drain is not replaced. */
function noteDrained(state: State, step: Step, job: Job): void {
  const lease = state.singletons.get(leaseKeyOf(job));
  if (lease === undefined || job.ParentID === "" || !logSupports(state.logVersion, "drainedLaunch")) return;
  const missed = interruption(job.ID, "its node was drained");
  if (lease.Missed.some(({ From }) => From === missed.From)) return;
  state.putSingleton(step, { ...lease, Missed: [...lease.Missed, missed].slice(-MISSED_KEPT) });
}
