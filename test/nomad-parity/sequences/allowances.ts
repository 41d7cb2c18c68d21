// How sequences get past the differences that Steppe keeps. Each allowance has the name of its subject in `differences.ts`.
import type { Json } from "../../support/api.ts";
import type { Session } from "../session.ts";
import type { Call } from "./draw.ts";
import { isOnEveryNode, JOB_ID, jobPath } from "./jobs.ts";
import type { GroupView, JobView, Step, VersionView, View } from "./view.ts";

type BySubject<Rule> = Readonly<Record<string, Rule>>;

const WRITES = ["register", "revert", "start", "edit", "scale", "dispatch", "launch"];
const groupsOf = ({ groups }: VersionView) => Object.values(groups);

/** Calls that neither system gets. `job` is the call's job as it is before the call. */
const SKIPS: BySubject<(call: Call, job: JobView, newest: VersionView) => boolean> = {
  "scaling a group to the count that it has": (call, _, { groups }) =>
    call.name === "scale" && groups[call.group]?.count === call.count,
  "a version's tag": (call, _, { tag }) => tag !== undefined && WRITES.includes(call.name),
  "marking an older version as stable or unstable": (call, _, { Version }) =>
    call.name === "mark" && call.back > 0 && Version > 0,
  "`Stable` in a stopped version or a child": (call, _, { Stop }) => call.name === "mark" && Stop,
  "writing back a child": (call, { facts }) => call.name === "start" && facts.ID !== JOB_ID,
  "`-force-reschedule` with rescheduling disabled, or after a failed deployment": (call, job, newest) => {
    const isForced = call.name === "evaluate" && call.force && !isOnEveryNode(job.Type);
    return isForced && (groupsOf(newest).some((it) => !it.reschedules) || job.deployments.at(-1)?.Status === "failed");
  },
  "the names of a system or sysbatch job's allocations": (call, { Type }) =>
    call.name === "edit" && call.field === "Name" && isOnEveryNode(Type),
  "the deployments of a system job": (call, { Type }) => call.name === "mark" && Type === "system",
};

/** Returns the subject of the difference, if the call is to be skipped. */
export function skips(call: Call, job: JobView | undefined): string | undefined {
  return job && Object.entries(SKIPS).find(([, applies]) => applies(call, job, job.versions[0]))?.[0];
}

/** Requests that make Nomad's job what Steppe's is. The versions are the API's, newest first. */
const CORRECTIONS: BySubject<(session: Session, versions: Json[]) => Promise<void>> = {
  async "a version's tag"(session, [{ ID, VersionTag }, ...older]) {
    const isCopy = VersionTag && older.some((it) => it.VersionTag?.Name === VersionTag.Name);
    // Nomad removes a tag from the newest version that has it.
    if (isCopy) await session.api("DELETE", `${jobPath(ID)}/versions/${VersionTag.Name}/tag`);
  },
  async "`Stable` in a stopped version or a child"(session, [{ ID, Version, Stop, Stable, ParentID }]) {
    const body = { JobID: ID, JobVersion: Version, Stable: false };
    if (Stable && (Stop || ParentID)) await session.api("PUT", `${jobPath(ID)}/stable`, body);
  },
};

export async function correctNomad(session: Session, id: string): Promise<void> {
  const { Versions } = await session.api("GET", `${jobPath(id)}/versions`);
  for (const correct of Object.values(CORRECTIONS)) await correct(session, Versions);
}

const isLeftPending = ({ Status, facts }: JobView) => Status === "pending" && facts.waitsForOldEvaluation;

/** Values that differ without an effect on later calls. Each rule returns the fields to compare instead. */
const MASKS: BySubject<(job: JobView, view: View) => Partial<JobView> | false> = {
  "the evaluations of a stopped job": (job, view) => {
    if (isLeftPending(job)) return { Status: "dead" };
    const left = job.facts.ID === JOB_ID ? Object.values(view).filter(isLeftPending).length : 0;
    return { children: { ...job.children, Pending: job.children.Pending - left, Dead: job.children.Dead + left } };
  },
  "the status of a job whose deployment runs without allocations": ({ deployments }) =>
    deployments.at(-1)?.Status === "running" && { Status: "running" },
  "`Queued` in a system job's summary": ({ Type, summary }) =>
    isOnEveryNode(Type) && { summary: mapValues(summary, (it) => ({ ...it, Queued: 0 })) },
  "a renamed or removed group in a job's summary": ({ summary, versions }) => ({
    summary: Object.fromEntries(Object.entries(summary).filter(([name]) => versions.some((it) => name in it.groups))),
  }),
  "the children of a purged job whose ID is used again": ({ facts }) => facts.hasInherited && { children: undefined },
};

export function comparable({ answer, view }: Step): unknown {
  const masked = (job: JobView) => {
    const copy = { ...job };
    for (const mask of Object.values(MASKS)) Object.assign(copy, mask(copy, view));
    return { ...copy, facts: undefined };
  };
  // Steppe responds to an unknown tag or version with 404, as "Status codes" lists.
  return { answer: answer.replace(/^404 (tag|job .* version) /, "500 $1 "), view: mapValues(view, masked) };
}

/** One job at a call after which the two systems differ on it. `before` is Nomad's view. */
export interface Parting {
  readonly call: Call;
  readonly before: JobView | undefined;
  readonly steppe: JobView | undefined;
  readonly nomad: JobView | undefined;
}

/** Differences that later calls would inherit, so the comparison of the sequence ends there. */
const PARTINGS: BySubject<(it: Parting) => boolean | undefined> = {
  "the evaluations of a stopped job": ({ call, before, steppe }) =>
    call.name === "collect" && before?.facts.waitsForOldEvaluation && steppe === undefined,
  "a new version of a sysbatch job that has ended": ({ before, steppe }) =>
    before?.Type === "sysbatch" &&
    before.versions[0].Version !== steppe?.versions[0].Version &&
    steppe?.versions[0].Stop === false,
  "the deployments of a system job": ({ nomad }) => {
    if (nomad?.Type !== "system") return false;
    const { versions, deployments } = nomad;
    const isLeftRunning = (it: Json) => it.Status === "running" && it.JobVersion < versions[0].Version;
    const wasCancelled = !versions[0].Stop && deployments.at(-1)?.Status === "cancelled";
    return wasCancelled || deployments.some((it) => it.Status === "failed" || isLeftRunning(it));
  },
  "garbage collection": ({ call, before }) => call.name !== "collect" && before?.facts.hasLostRecords,
  "a stop and a start of a service whose allocations have failed": ({ before, steppe }) =>
    before?.facts.hasFailure && before.versions[0].Stop && steppe?.versions[0].Stop === false,
  "failed allocations in an update of a service": ({ before, nomad }) => {
    if (before?.Type !== "service" || nomad === undefined) return false;
    const added = nomad.versions.filter(({ Version }) => Version > before.versions[0].Version);
    const shows = ({ groups }: VersionView, previous: VersionView | undefined) =>
      Object.entries(groups).some(
        ([name, it]) =>
          it.canaries > 0 || it.isManual || it.task === "fails" || it.count < (previous?.groups[name]?.count ?? 0),
      );
    // A second version is the rollback of the first, and so always follows a failure.
    const afterFailure = before.facts.hasFailure ? added : added.slice(0, -1);
    return afterFailure.some((it, at) => shows(it, nomad.versions[at + 1]));
  },
  "more canaries than the group's count": ({ nomad }) => {
    if (nomad?.Type !== "service") return false;
    const [newest] = nomad.versions;
    // Nomad takes the next step when a canary has become healthy.
    const staysUnhealthy = (it: GroupView) => it.task === "fails" || it.isManual || !newest.fitsNodes;
    return groupsOf(newest).some((it) => it.canaries > it.count && staysUnhealthy(it));
  },
  "nodes that a new version of a system job excludes": ({ nomad }) =>
    nomad?.Type === "system" && !nomad.versions[0].fitsNodes,
};

/** Returns the subject of the difference, if one is listed for it. */
export function parting(it: Parting): string | undefined {
  return Object.entries(PARTINGS).find(([, explains]) => explains(it))?.[0];
}

export const SUBJECTS: readonly string[] = [SKIPS, CORRECTIONS, MASKS, PARTINGS].flatMap(Object.keys);

function mapValues<From, To>(record: Readonly<Record<string, From>>, change: (it: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([key, it]) => [key, change(it)]));
}
