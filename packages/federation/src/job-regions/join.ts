// Joins the regions' statuses of a job into one view. Pure. For a region that did not respond, `Own` (its count,
// without instances taken over from other regions) is the largest count that any other region has recorded for it.

import { majorityOf } from "@steppe/model/arithmetic";
import {
  type CoveredRegion,
  GroupReport,
  type JobPart,
  type JobRegion,
  type JobRegions,
  RegionRollout,
  type UndeliveredWrite,
} from "@steppe/proto";
import { jobKey, renamed } from "@steppe/state";
import { joinHistories } from "../failover/history.ts";
import { singletonStatusOf } from "../singleton/status.ts";
import { extrasOf } from "../view/observed-jobs.ts";
import { remedyOf, remedyWithoutMajority } from "./remedy.ts";

export interface RegionJobs extends Pick<JobRegion, "Region" | "ContactDescription" | "CopyAge" | "Draining"> {
  readonly Contact: "reachable" | "unreachable" | "unreadable" | "unknown";
  /** Undefined if neither the region nor its read replica responded. */
  readonly jobs: readonly JobPart[] | undefined;
}

interface LocalStatus extends JobPart {
  readonly source: RegionJobs;
}

interface JobStatuses {
  readonly all: readonly LocalStatus[];
  /** The status from the region that has the newest registration or global stop. */
  readonly newest: LocalStatus;
  /** The newest status that lists the job's regions. The status of a purged job lists none. */
  readonly naming: LocalStatus;
}

interface Row {
  readonly region: JobRegion;
  readonly groups: readonly GroupReport[];
}

const NO_SUCH_REGION = {
  Contact: "unknown",
  ContactDescription: "no region of this name is known",
  Draining: false,
  jobs: undefined,
} as const;

/** Merges the regions' statuses into one status for each multiregion job, sorted by namespace and ID. */
export function joinStatuses(sources: readonly RegionJobs[]): JobRegions[] {
  const statuses = sources.flatMap((source) => (source.jobs ?? []).map((local) => ({ ...local, source })));
  return [...Map.groupBy(statuses, ({ Namespace, ID }) => jobKey(Namespace, ID))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([, all]) => {
      const [newest] = all.sort((a, b) => b.Rollout - a.Rollout);
      const naming = all.find(({ Named }) => Named.length > 0);
      return newest && naming ? joinJob(sources, { all, newest, naming }) : [];
    });
}

function joinJob(sources: readonly RegionJobs[], job: JobStatuses): JobRegions {
  const { Namespace, ID, Failover, Named, Voters } = job.naming;
  const reports = new Map(job.all.flatMap(({ source, Singleton }) => (Singleton ? [[source.Region, Singleton]] : [])));
  const Singleton = Voters.length === 0 ? undefined : singletonStatusOf(Voters, reports);
  // While a singleton has no holder, its missing instances are attributed to the region that ran it last.
  const active = Singleton && (Singleton.Holder || Named[0]?.Region);
  const leftOver = job.all.filter((local) => local.Named.length > 0 && local.Job?.Status !== "stopped");
  const names = new Set([...Named, ...leftOver.map(({ source }) => source)].map(({ Region }) => Region));
  const rows = [...names].map((Region) =>
    rowOf(
      sources.find((it) => it.Region === Region) ?? { ...NO_SUCH_REGION, Region },
      job,
      active !== undefined && Region !== active,
    ),
  );
  const lacksMajority = sources.filter(({ Contact }) => Contact !== "unreachable").length < majorityOf(sources.length);
  const covered = rows.flatMap(({ region }) => region.Covers.map(({ Region }) => Region));
  const Regions = rows.map(({ region }) => {
    const isStuck = Failover && lacksMajority && region.Reason === "unreachable" && !covered.includes(region.Region);
    const Remedy = isStuck ? remedyWithoutMajority(region.Region) : region.Remedy;
    return { ...region, Covers: coversNow(region, rows, job), Remedy };
  });
  const counts = { Total: sum(Regions, "Own"), Running: sum(Regions, "Running"), Healthy: sum(Regions, "Healthy") };
  const status = statusOf(rows, job);
  // A periodic singleton wants no instance between its launches, and still needs a node for the next.
  const lacksNode = job.all.some(({ source, NoNodes }) => source.Region === active && NoNodes);
  const isUnheld = status !== "stopped" && Singleton !== undefined && (Singleton.Status !== "held" || lacksNode);
  // Ignore a failover that a read replica shows as still in progress: it may have ended since.
  const FailoverHistory = joinHistories(
    job.all.flatMap((it) =>
      it.FailoverHistory.filter(({ EndTime }) => EndTime > 0 || it.source.Contact === "reachable"),
    ),
  );
  const LeaseHistory = Singleton ? job.all.flatMap((it) => it.LeaseHistory).sort((a, b) => a.Epoch - b.Epoch) : [];
  const Status = isUnheld ? "degraded" : status;
  return { Namespace, ID, Status, ...counts, Failover, Regions, Singleton, FailoverHistory, LeaseHistory };
}

/** `isPassive` means that the job is a singleton, and that another region runs it. */
function rowOf(source: RegionJobs, job: JobStatuses, isPassive: boolean): Row {
  const { jobs, ...about } = source;
  const local = job.all.find((it) => it.source === source);
  const named = job.naming.Named.find(({ Region }) => Region === source.Region);
  const reported = local?.Groups ?? [];
  const isReachable = source.Contact === "reachable";
  // If the region lacks the job's newest registration, its expected counts still come from that registration.
  const isCurrent = local?.Rollout === job.newest.Rollout;
  const declared = job.newest.StoppedGlobally ? [] : (named?.Counts ?? []);
  const own = isCurrent ? reported : declared.map(({ Name, Count }) => ({ Name, Own: Count }));
  const groups = own.map(({ Name, Own: known }) => {
    const running = isReachable ? reported.find((it) => it.Name === renamed(Name, own, reported)) : undefined;
    // After a rollback in another region, a region in mid-deployment still reports the count of the failed update, but
    // keeps as many instances as before the update. So use the count that the other regions have recorded for it.
    const elsewhere = countsKnownElsewhere(job, source, Name);
    const Own = Math.max(known, Math.min(Math.max(...elsewhere), isReachable ? (running?.Wanted ?? 0) : Infinity));
    // If an update renamed a group and only some regions rolled it back, the regions have different names for it.
    return GroupReport.create({ ...running, Name: renamed(Name, own, job.naming.Groups), Own: isPassive ? 0 : Own });
  });
  const Reason = reasonOf(source, local, groups);
  const others = job.all.filter((it) => it !== local && it.Rollout === local?.Rollout);
  const region: JobRegion = {
    ...about,
    Job: local?.Job,
    Standby: isPassive || (named?.Standby ?? false),
    Own: sum(groups, "Own"),
    Wanted: local?.Job ? sum(reported, "Wanted") : sum(groups, "Own"),
    Running: isReachable ? sum(reported, "Running") : 0,
    Healthy: isReachable ? sum(reported, "Healthy") : 0,
    LastRunning: isReachable ? 0 : sum(reported, "Running"),
    TakenOver: (isCurrent && isReachable && !isPassive ? groups : reported).reduce(
      (total, it) => total + extrasOf(it),
      0,
    ),
    Covers: local?.Covers.filter(({ Region }) => Region !== source.Region) ?? [],
    Blocked: reported.some(({ Blocked }) => Blocked),
    Differences: jobs === undefined ? [] : differences(local, named !== undefined, job.newest),
    Undelivered: undelivered(source, local?.Rollout ?? 0, job),
    Reason,
    Remedy:
      local && isReachable
        ? remedyOf({ ...about, Reason }, local, new Map(others.map((it) => [it.source.Region, it])))
        : "",
    Rollout: jobs && rolloutOf(local, named !== undefined, job.newest),
    GivenUpBy: isCurrent ? local.GivenUpBy : "",
  };
  return { region, groups };
}

function rolloutOf(local: LocalStatus | undefined, isNamed: boolean, newest: LocalStatus): RegionRollout | undefined {
  if (!isNamed) return RegionRollout.create({ Status: "dropped" });
  if (local?.Rollout !== newest.Rollout) return RegionRollout.create({ Status: "undelivered" });
  return local.Job ? local.Progress : RegionRollout.create({ Status: "stopped" });
}

/**
 * The regions whose instances the given region runs, each with the current reason, such as `draining`. The reason that
 * was recorded at the failover may be out of date, because the instances stay until failback.
 */
function coversNow({ Region, Covers }: JobRegion, rows: readonly Row[], { all }: JobStatuses): CoveredRegion[] {
  const unreachable = all.find(({ source }) => source.Region === Region)?.Unreachable ?? [];
  return Covers.map((cover) => {
    const covered = rows.find(({ region }) => region.Region === cover.Region)?.region;
    if (covered?.Contact !== "reachable" || unreachable.includes(cover.Region)) return cover;
    const reasons: [string, boolean][] = [
      ["draining", covered.Draining],
      [covered.Reason, ["no-job", "no-nodes", "unhealthy"].includes(covered.Reason)],
      ["unhealthy", covered.Reason === "no-capacity"],
    ];
    return { ...cover, Reason: reasons.find(([, holds]) => holds)?.[0] ?? "recovering" };
  });
}

/** Why a region has fewer healthy instances than it should run. The reasons are in order of priority. */
function reasonOf(
  { Contact, Draining }: RegionJobs,
  local: LocalStatus | undefined,
  groups: readonly GroupReport[],
): string {
  const short = groups.filter(({ Own, Wanted, Healthy }) => Healthy < Math.max(Own, Wanted));
  if (short.length === 0) return "";
  const reasons: [string, boolean][] = [
    [Contact, Contact !== "reachable"],
    ["no-job", local?.Job === undefined || local.Job.Status === "stopped"],
    ["draining", Draining && short.every(({ Wanted, Healthy }) => Healthy >= Wanted)],
    ["no-nodes", local?.NoNodes === true],
    ["no-capacity", short.some(({ Blocked }) => Blocked)],
    ["held", short.every(({ Wanted, Healthy, Held }) => Held > 0 && Healthy + Held >= Wanted)],
    ["starting", short.every(({ Wanted, Healthy, Starting }) => Healthy + Starting >= Wanted)],
  ];
  return reasons.find(([, holds]) => holds)?.[0] ?? "unhealthy";
}

/**
 * The count of one task group in the region `of`, as each reachable region has recorded it. With failover, regions
 * learn each other's counts, though some may have missed the last scaling of a lost region. Without failover they know
 * only the counts in their own job version, so these are used only if `of` responds and can confirm them.
 */
function countsKnownElsewhere({ all, newest }: JobStatuses, of: RegionJobs, group: string): number[] {
  if (newest.StoppedGlobally) return [];
  return all
    .filter(({ source, Rollout }) => source.Contact === "reachable" && Rollout === newest.Rollout)
    .filter(({ Failover }) => Failover || of.Contact === "reachable")
    .flatMap(({ Named }) => Named.find(({ Region }) => Region === of.Region)?.Counts ?? [])
    .flatMap(({ Name, Count }) => (Name === group ? Count : []));
}

function differences(local: LocalStatus | undefined, isNamed: boolean, newest: LocalStatus): string[] {
  if (newest.StoppedGlobally) return local?.Job && local.Job.Status !== "stopped" ? ["has not stopped the job"] : [];
  if (local?.Job === undefined)
    return [local?.Rollout === newest.Rollout ? "has purged or garbage collected the job" : "does not have the job"];
  if (!isNamed) return ["still runs the job, but is no longer in its multiregion block"];
  return local.Rollout < newest.Rollout ? ["has an older registration"] : local.Differences;
}

/**
 * The writes still to be delivered to a region. Omits superseded writes, and writes that have arrived although the
 * sender has no acknowledgement yet.
 */
function undelivered(to: RegionJobs, rollout: number, { all }: JobStatuses): UndeliveredWrite[] {
  const isQueued = (it: UndeliveredWrite) => it.QueuedWriteID !== "" && ["waiting", "sent"].includes(it.Status);
  return all.flatMap(({ Owes, source }) =>
    Owes.filter((it) => it.To === to.Region && (it.Since > rollout || isQueued(it))).map((it) => ({
      ...it,
      From: source.Region,
      Reason: it.Reason || to.ContactDescription,
    })),
  );
}

function statusOf(rows: readonly Row[], { newest }: JobStatuses): string {
  const allAre = (...statuses: string[]) =>
    rows.every(({ region: { Job, Own } }) => (Job ? statuses.includes(Job.Status) : Own === 0));
  if (newest.StoppedGlobally || allAre("stopped")) return "stopped";
  if (rows.some(({ region }) => region.Contact === "reachable" && region.Job?.Unplaceable)) return "degraded";
  if (isShort(rows)) return isShort(rows.filter((it) => it.region.Contact !== "unreadable")) ? "degraded" : "unknown";
  return allAre("dead", "stopped") ? "complete" : "healthy";
}

/** Compares per task group, because surplus instances of one group do not make up for another group. */
function isShort(rows: readonly Row[]): boolean {
  const groups = rows.flatMap((row) => row.groups);
  return [...Map.groupBy(groups, ({ Name }) => Name).values()].some((it) => sum(it, "Healthy") < sum(it, "Own"));
}

function sum<Field extends string>(items: readonly Record<Field, number>[], field: Field): number {
  return items.reduce((total, item) => total + item[field], 0);
}
