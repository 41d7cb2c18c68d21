// Builds the region status that operators see, from the reports of all regions that respond.

import { knownRegions, majorityOf, quote, regionsOf } from "@steppe/model";
import {
  type Job,
  type Member,
  RegionJobStatus,
  type RegionRecord,
  type RegionReport,
  type RegionStatus,
} from "@steppe/proto";
import { jobKey, type StateView, splitJobKey } from "@steppe/state";
import { isDraining, isVote, PROBLEMS } from "../view/view.ts";

export function regionStatusOf(
  Name: string,
  reports: ReadonlyMap<string, RegionReport>,
  here: { readonly known: readonly string[]; readonly record: RegionRecord | undefined; readonly isReachable: boolean },
): RegionStatus {
  const Majority = majorityOf(here.known.length);
  const against = votesAgainst(Name, reports, Majority);
  const Reachable = here.isReachable && !here.record?.Unreachable;
  const Jobs = jobsOf(Name, reports);
  const statuses: [string, boolean][] = [
    ["failed", against.some(({ Failed }) => Failed)],
    ["lost", against.length >= Majority],
    ["missing", !Reachable],
    [Jobs.some(({ Placed }) => Placed > 0) ? "draining" : "drained", isDraining(reports.get(Name))],
    ["degraded", isDegraded(reports.get(Name), Jobs)],
  ];
  const [Status = "reachable"] = statuses.find(([, holds]) => holds) ?? [];
  const Votes = against.map(({ Region, For }) => ({ Region, For }));
  return { Name, Reachable, Status, Problem: here.record?.Problem ?? "", Votes, Majority, Jobs };
}

function votesAgainst(
  name: string,
  reports: ReadonlyMap<string, RegionReport>,
  majority: number,
): (RegionRecord & { readonly For: number })[] {
  const votes = [...reports].flatMap(([Region, { Regions, Now }]) =>
    Regions.filter((it) => it.Region === name && isVote(it)).map((it) => ({
      ...it,
      Region,
      For: it.Unreachable ? Now - it.Since : 0,
    })),
  );
  // A voter also counts the region as lost if the region rejects its replication token. If the votes are only a
  // minority, such voters are probably misconfigured themselves, so omit their votes.
  return votes.length >= majority ? votes : votes.filter(({ Unreachable }) => Unreachable);
}

/** Whether the reporting region has too few healthy instances of a job that other regions have taken over from it. */
function isDegraded(report: RegionReport | undefined, jobs: readonly RegionJobStatus[]): boolean {
  const covered = new Set(
    jobs.flatMap(({ Namespace, ID, CoveredBy }) => (CoveredBy.length > 0 ? jobKey(Namespace, ID) : [])),
  );
  return (report?.Jobs ?? []).some(
    ({ Namespace, JobID, Groups }) =>
      covered.has(jobKey(Namespace, JobID)) && Groups.some(({ Own, Healthy }) => Healthy < Own),
  );
}

/**
 * The region's jobs, and the jobs that other regions run in its place. A singleton counts as placed until its lease
 * ends.
 */
function jobsOf(name: string, reports: ReadonlyMap<string, RegionReport>): RegionJobStatus[] {
  const jobs = new Map<string, RegionJobStatus>();
  for (const { Key, Job, Lease } of reports.get(name)?.Singletons ?? []) {
    const Placed = Lease === undefined || Lease.Status === "ended" ? 0 : Math.max(1, Lease.Allocations.length);
    const [Namespace, ID] = splitJobKey(Key);
    if (Job === "singleton") jobs.set(Key, RegionJobStatus.create({ Namespace, ID, Placed }));
  }
  for (const [region, { Jobs }] of reports) {
    for (const { Namespace, JobID: ID, Covers, Groups, Stopped } of Jobs) {
      // A stopped job keeps its allocations until its evaluation has been processed.
      const isGone = Stopped && (region !== name || Groups.every(({ Placed }) => Placed === 0));
      if (isGone || (region !== name && !Covers.includes(name))) continue;
      const job = jobs.get(jobKey(Namespace, ID)) ?? RegionJobStatus.create({ Namespace, ID });
      jobs.set(jobKey(Namespace, ID), job);
      if (region === name) job.Placed = Groups.reduce((sum, { Placed }) => sum + Placed, 0);
      else job.CoveredBy.push(region);
      if (region !== name && Groups.some(({ Blocked }) => Blocked)) job.Blocked.push(region);
      if (region !== name && Groups.some(({ Placed, Healthy, Starting }) => Healthy + Starting < Placed))
        job.Unhealthy.push(region);
    }
  }
  return [...jobs.values()];
}

/** Warnings about why a job's failover would not work as configured. Uses only this server's local state. */
export function failoverWarnings(job: Job, view: StateView, members: readonly Member[]): string[] {
  const known = knownRegions(members);
  const whyNot = (name: string) => {
    if (!known.includes(name)) return "no region of this name is known";
    return view.regions.get(name)?.Problem === PROBLEMS.token ? PROBLEMS.token : undefined;
  };
  const warnings = regionsOf(job).flatMap((name) => {
    const reason = whyNot(name);
    return reason === undefined ? [] : `region ${quote(name)} cannot take part in failover: ${reason}`;
  });
  if (known.length !== 2) return warnings;
  return [
    ...warnings,
    "failover is not automatic with two regions, because neither is a majority: use `steppe region fail REGION` when one is unreachable",
  ];
}
