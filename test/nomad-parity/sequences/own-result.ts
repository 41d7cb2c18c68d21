// What Steppe's job must look like after a call, where Nomad's cannot tell. Pure.
import { isDeepStrictEqual } from "node:util";
import type { Json } from "../../support/api.ts";
import type { Call } from "./draw.ts";
import { isBatch, isOnEveryNode } from "./jobs.ts";
import type { GroupView, JobView, VersionView } from "./view.ts";

/** The node agents of "east". */
const NODES = 2;

/** Steppe's job before and after a call. */
export interface Change {
  readonly call: Call;
  readonly before: JobView | undefined;
  readonly job: JobView;
}

/** Sentences about a result, and whether each is true. */
export type Claims = Readonly<Record<string, boolean>>;

/** What holds after every call, for a job that runs its own allocations. */
export function always(change: Change): Claims {
  const { call, before, job } = change;
  const [newest] = job.versions;
  const deployed = job.deployments.map((it) => it.JobVersion);
  const hasOwn = (it: VersionView) => deployed.includes(it.Version) || !needsDeployment(change, it);
  return {
    "its summary counts what runs": Object.entries(job.summary).every(
      ([name, { Running, Starting, Lost, Unknown }]) =>
        Running === allocationsOf(job.allocations, name).length && Starting + Lost + Unknown === 0,
    ),
    "nothing is queued that fits a node":
      !newest.fitsNodes || Object.values(job.summary).every((it) => it.Queued === 0),
    "its status follows from what runs": statusesOf(job).includes(job.Status),
    "an ended deployment stays as it was": (before?.deployments ?? []).every(
      (it, at) => it.Status === "running" || isDeepStrictEqual(it, job.deployments[at]),
    ),
    "each new version has its own deployment": addedVersions(change).every(hasOwn),
    "only the newest version is being deployed": job.deployments.every(
      (it) => it.Status !== "running" || it.JobVersion === newest.Version,
    ),
    "only a rollback adds a second version": addedVersions(change)
      .slice(1)
      .every((it) => deploymentOf(job, it)?.Status === "failed"),
    "a deployment gets as far as its tasks allow": job.deployments.every((it, at) => {
      const was = before?.deployments[at]?.Status;
      if (was === "running" && call.name === "fail") return it.Status === "failed";
      if (was === "running" && addedVersions(change).length > 0) return it.Status === "cancelled";
      return (was !== undefined && was !== "running") || hasItsOutcome(job, it);
    }),
    "a new version that nothing holds back runs in full":
      addedVersions(change).length === 0 || isHeldBack(job) || runsInFull(job),
  };
}

/** Every instance of the newest version runs, unless its task ends at once, and nothing else does. */
export function runsInFull(job: JobView): boolean {
  const [{ Version, groups, Stop, fitsNodes }] = job.versions;
  const running = Object.entries(groups).filter(([, { task }]) => task === "runs" && fitsNodes && !Stop);
  const wanted = running.flatMap(([name, group]) =>
    Array.from({ length: instancesOf(job, group) }, (_, n) => `${name}[${isOnEveryNode(job.Type) ? 0 : n}]`),
  );
  return isDeepStrictEqual(job.allocations, wanted.map((it) => `${it} of version ${Version}`).sort());
}

/** Since the call before, each instance of the newest version has run, and has ended as its task does. */
export function hasRunAgain(job: JobView): boolean {
  const [{ groups, fitsNodes }] = job.versions;
  return Object.entries(groups).every(([name, group]) => {
    const { Complete, Failed } = job.summary[name];
    const count = fitsNodes ? instancesOf(job, group) : 0;
    // The allocations that the version has stopped count as complete too.
    return Failed === (group.task === "fails" ? count : 0) && Complete >= (group.task === "completes" ? count : 0);
  });
}

/** The call's own version was placed at once and up to the count, without canaries, in the groups that ran nothing. */
export function fillsEmptyGroups(change: Change): boolean {
  const { before, job } = change;
  const version = addedVersions(change).at(-1);
  const deployment = version && deploymentOf(job, version);
  if (version === undefined || deployment === undefined) return true;
  return Object.entries(version.groups).every(([name, group]) => {
    if (!group.rolls || allocationsOf(before?.allocations ?? [], name).length > 0) return true;
    // The view has no progress for a deployment that has failed.
    const { DesiredTotal = 0, DesiredCanaries = 0, PlacedAllocs = DesiredTotal } = deployment.groups[name] ?? {};
    const isAll = mayWait(change, group) ? DesiredTotal <= group.count : DesiredTotal === group.count;
    return isAll && DesiredCanaries === 0 && (PlacedAllocs >= DesiredTotal || !version.fitsNodes);
  });
}

/** Newest first. */
export function addedVersions({ before, job }: Pick<Change, "before" | "job">): VersionView[] {
  return job.versions.filter(({ Version }) => Version > (before?.versions[0].Version ?? -1));
}

export function deploymentOf({ deployments }: JobView, { Version }: VersionView): Json {
  return deployments.findLast((it) => it.JobVersion === Version);
}

/** Both systems let a sysbatch group be scaled beyond 1, and Steppe still runs it once on each node. */
const instancesOf = ({ Type }: JobView, { count }: GroupView): number =>
  isOnEveryNode(Type) ? Math.min(count, 1) * NODES : count;

function allocationsOf(allocations: readonly string[], group: string): string[] {
  return allocations.filter((it) => it.startsWith(`${group}[`));
}

/** A job that runs nothing is `pending` while it waits for a node or for a replacement. */
function statusesOf({ Type, versions: [{ Stop }], allocations, deployments }: JobView): string[] {
  if (Stop) return ["dead"];
  const isRunning = Type === "system" || allocations.length > 0 || deployments.at(-1)?.Status === "running";
  return isRunning ? ["running"] : ["pending", "dead"];
}

/** A service's failed allocations wait for their rescheduling unless their tasks change, which the view may not show. */
function mayWait({ before }: Change, { task }: GroupView): boolean {
  return task === "fails" && before?.Type === "service" && before.facts.hasFailure && !before.versions[0].Stop;
}

function needsDeployment(change: Change, { Stop, fitsNodes, groups }: VersionView): boolean {
  const { Type } = change.job;
  if (isBatch(Type) || Stop || (Type === "system" && !fitsNodes)) return false;
  return Object.values(groups).some((it) => it.count > 0 && it.rolls && !mayWait(change, it));
}

/** By its deployment, or because an old allocation stays until its replacement has a node. */
function isHeldBack(job: JobView): boolean {
  const [newest] = job.versions;
  const isDeployed = (deploymentOf(job, newest)?.Status ?? "successful") === "successful";
  return !newest.Stop && !(isDeployed && (newest.fitsNodes || isOnEveryNode(job.Type)));
}

function hasItsOutcome(job: JobView, { JobVersion, Status, groups }: Json): boolean {
  const version = job.versions.find((it) => it.Version === JobVersion) as VersionView;
  const deployed = Object.entries<Json>(groups).map(([name, it]) => ({ ...it, ...version.groups[name] }));
  const failing = deployed.filter((it) => it.task === "fails" && it.count > 0);
  const waits = deployed.some((it) => it.count > 0 && (it.isManual || (it.DesiredCanaries > 0 && !it.Promoted)));
  if (!version.fitsNodes) return Status === "running";
  if (failing.length > 0) return Status === "failed" || (Status === "running" && failing.every((it) => it.reschedules));
  return waits ? Status === "running" : Status === "successful" && version.Stable;
}
