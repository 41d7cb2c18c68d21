// How sequences get past the differences that Steppe keeps. Each allowance has the name of its subject in `differences.ts`.
import type { Json } from "../../support/api.ts";
import { compare, type Mismatch } from "../compare.ts";
import type { Session } from "../session.ts";
import type { Call } from "./draw.ts";
import { isOnEveryNode, JOB_ID, jobPath } from "./jobs.ts";
import { PARTING_SUBJECTS } from "./partings.ts";
import type { Facts, JobView, Step, VersionView, View } from "./view.ts";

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

/**
 * Values that differ without an effect on later calls. Each rule turns fields of Nomad's job into what Steppe's must be.
 * Steppe's job is compared as it is.
 */
const MASKS: BySubject<(nomad: JobView, view: View, steppe: Facts | undefined) => Partial<JobView> | false> = {
  "the evaluations of a stopped job": (job, view) => {
    if (isLeftPending(job)) return { Status: "dead" };
    const left = job.facts.ID === JOB_ID ? Object.values(view).filter(isLeftPending).length : 0;
    return { children: { ...job.children, Pending: job.children.Pending - left, Dead: job.children.Dead + left } };
  },
  "the status of a job whose deployment runs without allocations": ({ deployments }) =>
    deployments.at(-1)?.Status === "running" && { Status: "running" },
  // No job of a sequence lacks capacity.
  "`Queued` in a system job's summary": ({ Type, summary }) =>
    isOnEveryNode(Type) && { summary: mapValues(summary, (it) => ({ ...it, Queued: 0 })) },
  "a renamed or removed group in a job's summary": ({ summary, versions }, _, steppe) => {
    const isKept = (name: string) => versions.some((it) => name in it.groups) || steppe?.allocatedGroups.includes(name);
    return { summary: Object.fromEntries(Object.entries(summary).filter(([name]) => isKept(name))) };
  },
  "the children of a purged job whose ID is used again": ({ facts }, view) => {
    const children = Object.values(view).filter((it) => it.facts.ID !== JOB_ID && !isLeftPending(it));
    const count = (status: string) => children.filter((it) => it.Status === status).length;
    const [Pending, Running] = [count("pending"), count("running")];
    return facts.hasInherited && { children: { Pending, Running, Dead: facts.childrenEver - Pending - Running } };
  },
};

/** Where Steppe's step is not what Nomad's leads one to expect. The paths are "/answer", or start with "/view/" and a label. */
export function mismatchesOf(steppe: Step, nomad: Step): Mismatch[] {
  const masked = (job: JobView, label: string) => {
    const copy = { ...job };
    for (const mask of Object.values(MASKS)) Object.assign(copy, mask(copy, nomad.view, steppe.view[label]?.facts));
    return copy;
  };
  const compared = (view: View) => mapValues(view, ({ facts: _, ...job }) => job);
  // Steppe responds to an unknown tag, or version to tag, with 404, as "Status codes" lists.
  const answer = nomad.answer.replace(/^500 (?=(tag "[^"]*"|job "[^"]*" version \d+) not found)/, "404 ");
  return compare(
    "",
    { ...steppe, view: compared(steppe.view) },
    { answer, view: compared(mapValues(nomad.view, masked)) },
  );
}

export const SUBJECTS: readonly string[] = [SKIPS, CORRECTIONS, MASKS].flatMap(Object.keys).concat(PARTING_SUBJECTS);

function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  change: (it: From, key: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([key, it]) => [key, change(it, key)]));
}
