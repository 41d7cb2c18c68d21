// The listed differences after which the two systems' jobs go separate ways. Nomad's result says nothing about Steppe's
// there, so each rule makes claims about Steppe's own. Each has the name of its subject in `differences.ts`.
import { isDeepStrictEqual } from "node:util";
import type { Json } from "../../support/api.ts";
import type { Call } from "./draw.ts";
import { isBatch } from "./jobs.ts";
import {
  addedVersions,
  always,
  type Change,
  type Claims,
  deploymentOf,
  fillsEmptyGroups,
  hasRunAgain,
  runsInFull,
} from "./own-result.ts";
import type { GroupView, JobView, VersionView } from "./view.ts";

/** One job, before and after a call. */
export interface Side {
  readonly before: JobView | undefined;
  readonly job: JobView | undefined;
}

interface Rule {
  /** Whether Nomad is known to go its own way at this call. */
  applies(call: Call, nomad: Side): boolean | undefined;
  /** What Steppe does instead, beyond what it `always` does. */
  claims(steppe: Change): Claims;
}

const PARTINGS: Readonly<Record<string, Rule>> = {
  "a new version of a sysbatch job that has ended": {
    applies: (_, { before, job }) =>
      before?.Type === "sysbatch" && job && addedVersions({ before, job }).length > 0 && !job.versions[0].Stop,
    claims: ({ job }) => ({ "it runs again on every node": hasRunAgain(job) }),
  },
  "the deployments of a system job": {
    applies(_, { job }) {
      if (job?.Type !== "system") return false;
      const { versions, deployments } = job;
      const isLeftRunning = (it: Json) => it.Status === "running" && it.JobVersion < versions[0].Version;
      const wasCancelled = !versions[0].Stop && deployments.at(-1)?.Status === "cancelled";
      return wasCancelled || deployments.some((it) => it.Status === "failed" || isLeftRunning(it));
    },
    claims: (change) => ({ "only a new version begins new work": beginsNoWorkUnasked(change) }),
  },
  "garbage collection": {
    applies: (call, { before }) => call.name !== "collect" && before?.facts.hasLostRecords,
    claims: (change) => ({
      "only a new version begins new work": beginsNoWorkUnasked(change),
      "a start places every instance": !change.before?.versions[0].Stop || isPlacedAfresh(change),
    }),
  },
  "a stop and a start of a service whose allocations have failed": {
    applies: (_, { before, job }) =>
      before?.facts.hasFailure && before.versions[0].Stop && job?.versions[0].Stop === false,
    claims: (change) => ({ "a start places every instance": isPlacedAfresh(change) }),
  },
  "failed allocations in an update of a service": {
    applies(_, { before, job }) {
      if (before?.Type !== "service" || job === undefined) return false;
      const added = addedVersions({ before, job });
      const shows = ({ groups }: VersionView, previous: VersionView | undefined) =>
        Object.entries(groups).some(
          ([name, it]) =>
            it.canaries > 0 || it.isManual || it.task === "fails" || it.count < (previous?.groups[name]?.count ?? 0),
        );
      // A second version is the rollback of the first, and so always follows a failure.
      const afterFailure = before.facts.hasFailure ? added : added.slice(0, -1);
      return afterFailure.some((it, at) => shows(it, job.versions[at + 1]));
    },
    claims: (change) => ({ "failed instances are replaced at once, up to the count": fillsEmptyGroups(change) }),
  },
  "more canaries than the group's count": {
    applies(_, { job }) {
      if (job?.Type !== "service") return false;
      const [newest] = job.versions;
      // Nomad takes the next step when a canary has become healthy.
      const staysUnhealthy = (it: GroupView) => it.task === "fails" || it.isManual || !newest.fitsNodes;
      return Object.values(newest.groups).some((it) => it.canaries > it.count && staysUnhealthy(it));
    },
    claims({ job }) {
      const { Status, groups = {} } = deploymentOf(job, job.versions[0]) ?? {};
      const isAsked = ([name, { DesiredCanaries, PlacedAllocs }]: [string, Json]) =>
        [0, job.versions[0].groups[name]?.canaries].includes(DesiredCanaries) &&
        (Status !== "running" || PlacedAllocs + job.summary[name].Queued >= DesiredCanaries);
      return { "all canaries are placed or queued at once": Object.entries<Json>(groups).every(isAsked) };
    },
  },
  "nodes that a new version of a system job excludes": {
    applies: (_, { job }) => job?.Type === "system" && !job.versions[0].fitsNodes,
    claims: ({ job }) => ({ "their allocations stop at once": job.allocations.length === 0 }),
  },
};

/** Calls that act on the allocations of a version that exists. */
const actsOnAllocations = (call: Call) =>
  ["promote", "fail"].includes(call.name) || (call.name === "evaluate" && call.force);

function beginsNoWorkUnasked(change: Change): boolean {
  const { call, before, job } = change;
  if (addedVersions(change).length > 0) return true;
  // Registering a system job again retries its failed tasks.
  const haveEnded = Object.values(job.summary).some(
    ({ Complete, Failed }) => Complete + (job.Type === "system" ? 0 : Failed) > 0,
  );
  const isUnchanged = !haveEnded && isDeepStrictEqual(job.allocations, before?.allocations);
  return job.deployments.length === before?.deployments.length && (isUnchanged || actsOnAllocations(call));
}

function isPlacedAfresh(change: Change): boolean {
  const { job } = change;
  if (job.versions[0].Stop || addedVersions(change).length !== 1) return true;
  return runsInFull(job) && (job.Type !== "service" || fillsEmptyGroups(change));
}

/** The one parting after which Steppe has no job to make claims about. */
const COLLECTED = "the evaluations of a stopped job";

export const PARTING_SUBJECTS: readonly string[] = [COLLECTED, ...Object.keys(PARTINGS)];

/** The listed differences that apply to a job, and the claims about Steppe's result that are false. */
export interface Parting {
  readonly subjects: readonly string[];
  readonly broken: readonly string[];
}

/** Judges a job on which the two systems differ. It is excused if a subject applies, and no claim is broken. */
export function parting(call: Call, { before, job }: Side, nomad: Side): Parting {
  const brokenIn = (claims: Claims) => Object.keys(claims).filter((it) => !claims[it]);
  if (job === undefined) {
    const applies = call.name === "collect" && nomad.before?.facts.waitsForOldEvaluation;
    const wasOver = before?.Status === "dead" && (before.versions[0].Stop || isBatch(before.Type));
    const broken = brokenIn({
      "only a job that is over and has no tag is collected": wasOver && !before.versions.some((it) => it.tag),
    });
    return { subjects: applies ? [COLLECTED] : [], broken };
  }
  const rules = Object.entries(PARTINGS).filter(([, { applies }]) => applies(call, nomad));
  const change = { call, before, job };
  const claims = [always(change), ...rules.map(([, rule]) => rule.claims(change))];
  const same = { "it is the job that Nomad has": isSameJob(change, nomad) };
  return { subjects: rules.map(([subject]) => subject), broken: [same, ...claims].flatMap(brokenIn) };
}

/** A parting is about what a job runs. What the call has registered is the same, except for a rollback. */
function isSameJob({ before, job }: Change, nomad: Side): boolean {
  const registered = (it: JobView) => {
    const version = addedVersions({ before, job: it }).at(-1) ?? it.versions[0];
    return [it.Type, it.children, { ...version, Stable: false }];
  };
  return nomad.job !== undefined && isDeepStrictEqual(registered(job), registered(nomad.job));
}
