// One region's status of its multiregion jobs. A read replica can compute it too, but without node heartbeats.

import { failoverPolicyOf, namesRegions, own, regionsOf, singletonPolicyOf, specChanged } from "@steppe/model";
import {
  type Deployment,
  type GroupCount,
  type GroupReport,
  type Job,
  JobPart,
  type RegionalJob,
  type RegionRollout,
  type SingletonReport,
  type TaskGroup,
  UndeliveredWrite,
} from "@steppe/proto";
import {
  currentDeployment,
  hasFoundNoNode,
  isSingleton,
  type JobKey,
  type JobView,
  jobKey,
  provedVersions,
  type StateView,
  splitJobKey,
  startVersionOf,
} from "@steppe/state";
import { historyOf } from "../failover/history.ts";
import { rejectionOf } from "../outbox/rejections.ts";
import { ownCounts } from "../regional-jobs/counts.ts";
import { isReverted, isRolledBack, localDifferences, stopsEverywhere } from "../regional-jobs/differences.ts";
import { jobsInForce } from "../regional-jobs/registrations.ts";
import type { Observation } from "../view/health.ts";
import { jobReportOf, placementFailure, suitsNoNode } from "../view/job-report.ts";
import { progressOf, reportedDeployment } from "../view/progress.ts";
import { isVote } from "../view/view.ts";

interface JobName {
  readonly Namespace: string;
  readonly ID: string;
}

/** Lists multiregion jobs (including purged ones), jobs with undelivered writes, and singletons voted on here. */
export function multiregionJobNames(view: StateView): JobName[] {
  const names = new Map<JobKey, JobName>();
  const add = (Namespace: string, ID: string) => names.set(jobKey(Namespace, ID), { Namespace, ID });
  for (const { job } of view.jobs.multiregion) add(job.Namespace, job.ID);
  for (const key of [...view.registrations.keys(), ...view.votes.keys()]) add(...splitJobKey(key));
  for (const { Namespace, JobID } of view.owed.byJob.values()) add(Namespace, JobID);
  for (const { Namespace, ID } of queuedJobWrites(view)) add(Namespace, ID);
  return [...names.values()];
}

export function localStatuses(
  view: StateView,
  names: readonly JobName[],
  observed: Observation,
  singletons?: { report(key: JobKey): SingletonReport },
): JobPart[] {
  const queued = Map.groupBy(queuedJobWrites(view), ({ Namespace, ID }) => jobKey(Namespace, ID));
  return names.map(({ Namespace, ID }) => {
    const key = jobKey(Namespace, ID);
    const entry = view.jobs.byKey.get(key);
    const registration = view.registrations.get(key);
    // A registration from before log version 6 is stored only until it is delivered.
    const newest = registration?.Write ?? view.owed.byJob.get(key);
    const Rollout = Math.max(entry?.rollout ?? 0, registration?.Rollout ?? 0, newest?.Rollout ?? 0);
    return JobPart.create({
      Namespace,
      ID,
      Rollout,
      StoppedGlobally: newest?.Rollout === Rollout && stopsEverywhere(newest) && (entry?.job.Stop ?? true),
      Owes: [...outboxWrites(view, key), ...(queued.get(key) ?? []).map(({ write }) => write)],
      Singleton: view.votes.has(key) || (entry && isSingleton(view, entry.job)) ? singletons?.report(key) : undefined,
      LeaseHistory: view.singletons.get(key)?.History ?? [],
      ...(entry && describeJob(view, entry, observed)),
    });
  });
}

function describeJob(view: StateView, entry: JobView, observed: Observation): Partial<JobPart> {
  const { job } = entry;
  const policy = failoverPolicyOf(job);
  const { Groups, NoNodes } = jobReportOf(view, entry, observed);
  const decision = view.failovers.get(entry.key);
  // A child job inherits its parent's `multiregion` block, but exists in one region only.
  const versions = job.ParentID === "" ? jobsInForce(view, entry) : [];
  const regions = namesRegions(job) ? [...new Set(versions.flatMap(regionsOf))] : [];
  return {
    Job: regionalJob(view, entry, Groups),
    GivenUpBy: isRolledBack(view, entry) ? "rollback" : isReverted(entry) ? "revert" : "",
    Awaits: awaitedCommand(currentDeployment(view, job)),
    Failover: policy !== undefined,
    Voters: isSingleton(view, job) ? [...(singletonPolicyOf(job)?.voters ?? [])] : [],
    Named: regions.map((Region) => ({
      Region,
      Standby: policy?.standbys.includes(Region) ?? false,
      Counts: [...ownCounts(view, entry, Region)].map(([Name, Count]) => ({ Name, Count })),
    })),
    Groups: job.Type === "service" || job.Stop ? Groups : Groups.map((group) => withWorkLeft(entry, group)),
    NoNodes,
    Covers: decision?.Covers ?? [],
    Unreachable: (decision?.Covers ?? []).flatMap(({ Region }) => (isVote(view.regions.get(Region)) ? Region : [])),
    FailoverHistory: decision
      ? historyOf(decision, { region: job.Region, records: view.regions, now: observed.now })
      : [],
    Differences: localDifferences(view, entry),
    Progress: rolloutOf(view, entry),
    RevertVersion: revertVersionOf(entry)?.Version,
    FittingCounts: fittingCounts(job, Groups),
    Retries: true,
  };
}

function rolloutOf(view: StateView, entry: JobView): RegionRollout {
  const { job, key, rolloutVersion } = entry;
  const deployment = reportedDeployment(view, entry)?.deployment;
  const groups = Object.values(deployment?.TaskGroups ?? {});
  const { Status } = progressOf(view, key);
  const registered = entry.version(rolloutVersion);
  const undone = job.Stop && !registered?.Stop ? "stopped" : isReverted(entry) ? "reverted" : undefined;
  return {
    Status: Status === "failed" ? Status : (undone ?? Status),
    Description: deployment?.StatusDescription ?? "",
    JobModifyIndex: registered?.JobModifyIndex ?? 0,
    Desired: groups.reduce((sum, it) => sum + it.DesiredTotal, 0),
    Healthy: groups.reduce((sum, it) => sum + it.HealthyAllocs, 0),
  };
}

/**
 * The version that this region has gone back to, or else the last good one before the newest registration. Never the
 * current version, which a revert rejects, nor an earlier try of the same job, which another region may have proved.
 */
function revertVersionOf(entry: JobView): Job | undefined {
  const { job, versions, rolloutVersion } = entry;
  const earlier = versions.filter((it) => it.Version < rolloutVersion && !it.Stop && namesRegions(it));
  const revertedTo = isReverted(entry) ? earlier.findLast((it) => it.Rollout === job.Rollout) : undefined;
  const registered = entry.version(rolloutVersion) ?? job;
  const lastOther = (isGood: (it: Job) => boolean) =>
    earlier.findLast((it) => isGood(it) && specChanged(it, registered));
  return revertedTo ?? lastOther((it) => it.Stable) ?? lastOther((it) => provedVersions(entry).includes(it));
}

/** Only a service job is scaled by its count, and a lower count frees nothing while the region covers for others. */
function fittingCounts({ Type, TaskGroups }: Job, groups: readonly GroupReport[]): GroupCount[] {
  return groups.flatMap(({ Name, Blocked, Own, Wanted, Placed }, at) => {
    const isAllowed = Type === "service" && Placed >= Math.max(1, TaskGroups[at]?.Scaling?.Min ?? 0);
    return Blocked && Own === Wanted && isAllowed ? { Name, Count: Placed } : [];
  });
}

function regionalJob(view: StateView, entry: JobView, groups: readonly GroupReport[]): RegionalJob {
  const { job } = entry;
  const deployment = currentDeployment(view, job);
  const running = [...entry.allocations].filter((it) => !it.terminal && !it.isCanary && it.ClientStatus === "running");
  const starting = job.Stop ? [] : job.TaskGroups.flatMap((it) => startVersionOf(view, entry, it)?.version ?? []);
  const fitsNoNode = (group: TaskGroup, at: number) => {
    const { Wanted = 0, Placed = 0 } = groups[at] ?? {};
    const failsToReplace =
      job.Type === "service" &&
      Placed >= Wanted &&
      placementFailure(view, job, group.Name) !== undefined &&
      !own(deployment?.TaskGroups, group.Name)?.PlacedAllocs;
    return Wanted > 0 && (failsToReplace || hasFoundNoNode(deployment, group) || suitsNoNode(view, job, group));
  };
  return {
    RunningVersions: numbersOf(running.map(({ Job }) => Job)),
    StartVersions: numbersOf(starting),
    Unplaceable: running.some(({ Job }) => Job.Version !== job.Version) && job.TaskGroups.some(fitsNoNode),
    Version: job.Version,
    Status: job.Stop ? "stopped" : job.Status,
    DeploymentID: deployment?.ID ?? "",
    DeploymentStatus: deployment?.Status ?? "",
    DeploymentDescription: deployment?.StatusDescription ?? "",
  };
}

function numbersOf(versions: readonly Job[]): number[] {
  return [...new Set(versions.map(({ Version }) => Version))].sort((a, b) => a - b);
}

function awaitedCommand(deployment: Deployment | undefined): string {
  const { Status, IsMultiregion, Holds = [], TaskGroups = {} } = deployment ?? {};
  if (Status === "pending") return IsMultiregion ? (Holds.length > 0 ? "unblock" : "") : "resume";
  if (Status !== "running") return "";
  const canarying = Object.values(TaskGroups).filter((it) => it.DesiredCanaries > 0 && !it.Promoted);
  const isReady = canarying.every((it) => it.HealthyAllocs >= it.DesiredCanaries);
  if (isReady && canarying.some((it) => !it.AutoPromote)) return "promote";
  return Object.values(TaskGroups).some((it) => it.UnhealthyAllocs > it.HealthyAllocs) ? "fail" : "";
}

/**
 * Only a service job always wants its `count`. For other jobs, the wanted count is the sum of the allocations that are
 * placed, queued, or failed and not replaced.
 */
function withWorkLeft({ job, summary, allocations }: JobView, group: GroupReport): GroupReport {
  const failed = [...allocations].filter(
    (it) =>
      it.TaskGroup === group.Name &&
      it.ClientStatus === "failed" &&
      it.DesiredStatus === "run" &&
      it.NextAllocation === "" &&
      it.Job.Version === job.Version,
  );
  const queued = own(summary.Summary, group.Name)?.Queued ?? 0;
  const Own = group.Placed + queued + failed.length;
  return { ...group, Own, Wanted: Own };
}

function outboxWrites(view: StateView, key: JobKey): UndeliveredWrite[] {
  const pending = view.owed.byJob.get(key);
  if (pending === undefined) return [];
  const Kind = pending.Job ? "registration" : pending.Purge ? "purge" : "stop";
  return pending.Regions.map((To) => {
    const { Status = "waiting", StatusDescription: Reason = "" } = rejectionOf(view, pending, To) ?? {};
    return UndeliveredWrite.create({ To, Kind, Status, Reason, Since: pending.Rollout });
  });
}

function queuedJobWrites({ queuedWrites }: StateView): (JobName & { readonly write: UndeliveredWrite })[] {
  return [...queuedWrites.values()].flatMap(({ Queued }) => {
    // A `jobs.takeCopy` entry is not a user's write. It records that a region rejected a multiregion registration,
    // which `outboxWrites` already reports.
    if (!Queued?.Method.startsWith("jobs.") || Queued.Method === "jobs.takeCopy" || Queued.Status === "done") return [];
    const { ID: QueuedWriteID, Region: To, Method: Kind, Status, StatusDescription: Reason, CreateTime } = Queued;
    const write = UndeliveredWrite.create({ QueuedWriteID, To, Kind, Status, Reason, Since: CreateTime });
    return { Namespace: Queued.Namespace || "default", ID: Queued.Subject, write };
  });
}
