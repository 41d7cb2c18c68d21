import { type JobRegion, type JobRegions, type Look, type RegionProgress, runningVersions } from "@steppe/api-client";
import { facts, styled, tableOf } from "./print.ts";
import { holderLine, leaseSummary } from "./singleton.ts";
import { formatSpan, formatWhen } from "./time.ts";

/** A multiregion job's health in one line, such as `degraded: 2/4 running (eu unreachable)`. */
export function overallHealth({ Status, Total, Running, Healthy, Regions, Singleton }: JobRegions): string {
  const failing = Healthy < Running ? `, ${Running - Healthy} unready` : "";
  const counts = Total + Running === 0 ? "" : `: ${Running}/${Total} running${failing}`;
  const troubles = (Regions ?? []).flatMap((it) => {
    const trouble = troubleOf(it) ?? coverReason(it, Regions ?? []);
    return trouble === undefined ? [] : `${it.Region} ${trouble}`;
  });
  const lease = Singleton && Status !== "stopped" ? `, ${leaseSummary(Singleton)}` : "";
  return `${Status}${counts}${lease}${troubles.length === 0 ? "" : ` (${troubles.join(", ")})`}`;
}

function troubleOf({ Contact, Draining, Undelivered, Differences, GivenUpBy, Job }: JobRegion): string | undefined {
  if (Contact !== "reachable") return Contact;
  if (Undelivered?.some(({ Status }) => Status === "refused")) return "refused";
  if (Job?.Unplaceable) return "cannot place the update";
  if (GivenUpBy === "rollback") return "rolled back";
  if (Differences?.length) return "differs";
  return Draining ? "draining" : undefined;
}

/**
 * Why other regions run allocations in place of the given region, such as `no-nodes`. Undefined once the given region
 * has its own count of healthy allocations.
 */
function coverReason({ Region, Own, Healthy }: JobRegion, regions: readonly JobRegion[]): string | undefined {
  const covers = regions.flatMap(({ Contact, Covers }) => (Contact === "reachable" ? (Covers ?? []) : []));
  return Healthy < Own ? covers.find((it) => it.Region === Region)?.Reason : undefined;
}

/** A table with a row for each region, followed by notes on the regions that need an explanation. */
export function regionsTable({ Regions }: JobRegions): string {
  const ifReachable = (it: JobRegion, count: number) => (it.Contact === "reachable" ? count : "-");
  const table = tableOf(Regions ?? [], [
    ["Region", (it) => it.Region],
    ["Status", regionStatus],
    ["Version", (it) => runningVersions(it) || "-"],
    ["Deployment", (it) => it.Job?.DeploymentStatus || "-"],
    ["Own", (it) => it.Own],
    ["Taken Over", (it) => it.TakenOver],
    ["Wanted", (it) => it.Wanted],
    ["Running", (it) => ifReachable(it, it.Running)],
    ["Healthy", (it) => ifReachable(it, it.Healthy)],
  ]);
  const notes = (Regions ?? []).flatMap((it) => [...notesOn(it)].map((note) => `${it.Region}: ${note}`));
  return notes.length === 0 ? table : `${table}\n\n${styled("yellow", notes.join("\n"))}`;
}

/** The regions table under a Health line, for output that has not shown the job's health yet. */
export function regionsWithHealth(job: JobRegions): string {
  return `${facts([["Health", overallHealth(job)]])}\n\n${regionsTable(job)}`;
}

function regionStatus({ Contact, Job, Draining, Standby }: JobRegion): string {
  if (Contact !== "reachable") return Contact;
  if (Job == null) return "absent";
  if (Job.Status === "stopped") return Job.Status;
  return Draining ? "draining" : Standby ? "standby" : Job.Status;
}

function* notesOn(region: JobRegion): Generator<string> {
  const { Contact, CopyAge, Job, TakenOver, Covers } = region;
  if (Contact === "unreadable" || (Contact !== "reachable" && CopyAge == null)) yield region.ContactDescription;
  if (CopyAge != null) {
    const then = Contact === "reachable" ? "" : `, with ${region.LastRunning} running at that time`;
    yield `shown from a read replica, ${formatSpan(CopyAge / 1e9)} old${then}`;
  }
  if (TakenOver > 0) {
    const covered = (Covers ?? []).map((it) => ` for ${it.Region} (${it.Reason}, ${formatWhen(it.Since)})`);
    yield covered.length > 0
      ? `took over ${TakenOver}${covered.join(",")}`
      : `keeps ${TakenOver} until the other regions run the job's total`;
  }
  if (region.Blocked) yield "cannot place all wanted allocations";
  if (region.Reason === "no-nodes") yield "has no node that can run the job";
  if (region.Reason === "unhealthy") yield "has allocations that are not healthy";
  if (Job && ["pending", "blocked", "paused", "failed"].includes(Job.DeploymentStatus)) yield Job.DeploymentDescription;
  yield* region.Differences ?? [];
  if (region.Remedy) yield region.Remedy;
  for (const { Kind, From, Status, Reason, QueuedWriteID } of region.Undelivered ?? []) {
    const what = QueuedWriteID === "" ? Kind : `queued write ${QueuedWriteID} (${Kind})`;
    yield `${what} from ${From} is ${Status === "waiting" ? "undelivered" : Status}${Reason && `: ${Reason}`}`;
  }
}

/**
 * Names the regions that a pending or blocked deployment waits for, because they are in trouble or have not finished
 * their own deployments.
 */
export function waitingFor(job: JobRegions | undefined, deploymentId: string): string {
  const awaited = (job?.Regions ?? []).flatMap((it) => {
    const state = troubleOf(it) ?? it.Job?.DeploymentStatus ?? "";
    const isAwaited = it.Job?.DeploymentID !== deploymentId && !["", "blocked", "successful"].includes(state);
    return isAwaited ? `${it.Region} (${state})` : [];
  });
  return awaited.length === 0 ? "Waiting for the other regions" : `Waiting for region ${awaited.join(", ")}`;
}

const STATE_WORDS: ReadonlyMap<string, string> = new Map([
  ["none", "registered, needs no deployment"],
  ["promotable", "canaries await promotion"],
  ["undelivered", "has not received the job yet"],
]);

/** A line such as `Region "eu": running (1/2 healthy)`. Empty for states that last a moment. */
export function regionProgress({ region, state, detail }: RegionProgress): string {
  if (["initializing", "unblocking", "no-lease"].includes(state)) return "";
  return `Region "${region}": ${STATE_WORDS.get(state) ?? state}${detail && ` (${detail})`}`;
}

/** The last line of a deploy that is over. */
export function deployVerdict(id: string, { outcome, causes, regions, status }: Look): string {
  const where = causes.map(({ region, state }) => (state === outcome ? region : `${region} (${state})`)).join(", ");
  if (outcome === "failed") return `The deploy of job "${id}" failed in ${where}`;
  if (outcome === "superseded") return `The deploy of job "${id}" was superseded by a later registration`;
  if (outcome !== "successful")
    return `The deploy of job "${id}" is incomplete in ${where}; the ${status ? "regions" : "servers"} keep trying`;
  if (status?.Status === "stopped") return `Job "${id}" is stopped in all regions`;
  if (status?.Singleton) return holderLine(id, status.Singleton, status.Running > 0);
  return `The deploy of job "${id}" succeeded in ${status ? "all regions" : regions[0]?.region}`;
}
