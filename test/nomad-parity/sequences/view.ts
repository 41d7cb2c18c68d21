// What a user sees of a sequence's jobs, without IDs, indexes and times. The first failure ends a deployment, however
// far its other allocations have come. So the view has neither that deployment's progress nor how those allocations ended.
import type { Json } from "../../support/api.ts";
import type { Session } from "../session.ts";
import { JOB_ID, jobPath } from "./jobs.ts";
import { atRest, type Lists } from "./rest.ts";

export interface GroupView {
  readonly count: number;
  readonly task: string;
  /** `max_parallel` is above 0. */
  readonly rolls: boolean;
  readonly canaries: number;
  readonly isManual: boolean;
  readonly reschedules: boolean;
}

export interface VersionView {
  readonly Version: number;
  readonly Stop: boolean;
  readonly Stable: boolean;
  readonly tag: string | undefined;
  readonly fitsNodes: boolean;
  readonly groups: Readonly<Record<string, GroupView>>;
}

export interface JobView {
  readonly Type: string;
  readonly Status: string;
  /** Newest first. */
  readonly versions: readonly [VersionView, ...VersionView[]];
  /** By group. `Complete` and `Failed` count only since the call before. */
  readonly summary: Readonly<Record<string, Json>>;
  readonly children: Json;
  /** Oldest first, including those that were collected: how long a record is kept is no decision. */
  readonly deployments: readonly Json[];
  /** The allocations that should run, such as "web[0] of version 2". */
  readonly allocations: readonly string[];
  /** Not compared. */
  readonly facts: Facts;
}

/** What the allowances need to know beyond the compared values. */
export interface Facts {
  readonly ID: string;
  /** An allocation has failed, and was neither stopped nor replaced. */
  readonly hasFailure: boolean;
  /** Only evaluations from before the job was last stopped, or purged, are pending. */
  readonly waitsForOldEvaluation: boolean;
  /** An earlier job with this ID has left children. */
  readonly hasInherited: boolean;
  /** How many children it has had, including those and the ones that are gone. */
  readonly childrenEver: number;
  /** The groups that have an allocation, whether or not it has ended. */
  readonly allocatedGroups: readonly string[];
  /** Garbage collection has deleted some of the job's records while it was dead, or had a failure. */
  readonly hasLostRecords: boolean;
}

/** By "app", "child 1", "child 2" and so on. */
export type View = Readonly<Record<string, JobView>>;

export interface Step {
  /** The response's status, with the message of an error. */
  readonly answer: string;
  readonly view: View;
}

export class Viewer {
  readonly #session: Session;
  #lists: Lists = { evaluations: [], allocations: [], deployments: [], jobs: [] };
  /** Oldest first. */
  readonly #children: string[] = [];
  readonly #deployments = new Map<string, Json>();
  /** The `CreateIndex` of each job that has had the children of an earlier one. */
  readonly #heirs = new Set<number>();
  /** The same for each job that has lost records. */
  readonly #thinned = new Set<number>();
  /** The index at which each job was last seen stopped, by its `CreateIndex`. */
  readonly #stops = new Map<number, number>();
  /** The IDs of each job's children so far, by its `CreateIndex`. */
  readonly #families = new Map<number, ReadonlySet<string>>();

  constructor(session: Session) {
    this.#session = session;
  }

  /** Waits until the jobs are at rest. `correct` may change them before they are viewed. */
  async view(correct: (id: string) => Promise<void>): Promise<View> {
    const before = this.#lists;
    this.#lists = await atRest(this.#session, before);
    for (const it of this.#lists.deployments) {
      if ((this.#deployments.get(it.ID)?.Status ?? "running") === "running") this.#deployments.set(it.ID, it);
    }
    const view: Record<string, JobView> = {};
    for (const stub of this.#lists.jobs.toSorted(byAge)) {
      if (stub.ID !== JOB_ID && !this.#children.includes(stub.ID)) this.#children.push(stub.ID);
      const label = stub.ID === JOB_ID ? JOB_ID : `child ${this.#children.indexOf(stub.ID) + 1}`;
      await correct(stub.ID);
      view[label] = await this.#jobView(stub, before);
    }
    return view;
  }

  async #jobView(stub: Json, before: Lists): Promise<JobView> {
    const { ID, Type, Status, CreateIndex, JobSummary } = stub;
    const { Versions } = await this.#session.api("GET", `${jobPath(ID)}/versions`);
    // Nomad starts a child at its parent's version, which is a known difference.
    const first = ID === JOB_ID ? 0 : Versions.at(-1).Version;
    const { Pending = 0, Running = 0, Dead = 0 } = JobSummary.Children ?? {};
    const earlier = before.jobs.find((it) => it.CreateIndex === CreateIndex);
    const hasFailedNow = this.#lists.deployments.some(
      (it) => it.Status === "failed" && !before.deployments.some((old) => old.ID === it.ID && old.Status === "failed"),
    );
    const summary = Object.entries<Json>(JobSummary.Summary).map(([group, { Complete, Failed, ...live }]) => {
      const was = earlier?.JobSummary.Summary[group] ?? { Complete: 0, Failed: 0 };
      return [group, hasFailedNow ? live : { ...live, Complete: Complete - was.Complete, Failed: Failed - was.Failed }];
    });
    return {
      Type,
      Status,
      versions: Versions.map((it: Json) => versionView(it, first)),
      summary: Object.fromEntries(summary),
      children: { Pending, Running, Dead },
      deployments: [...this.#deployments.values()]
        .filter((it) => it.JobID === ID && it.JobCreateIndex === CreateIndex)
        .sort(byAge)
        .map(deploymentView),
      allocations: this.#lists.allocations
        .filter((it) => it.JobID === ID && it.ClientStatus === "running")
        .map((it) => `${it.Name.slice(ID.length + 1)} of version ${it.JobVersion - first}`)
        .sort(),
      facts: this.#facts(stub, before),
    };
  }

  #facts({ ID, CreateIndex, JobModifyIndex, Stop }: Json, before: Lists): Facts {
    const { evaluations, allocations, jobs } = this.#lists;
    const open = evaluations.filter((it) => it.JobID === ID && ["pending", "blocked"].includes(it.Status));
    if (Stop) this.#stops.set(CreateIndex, JobModifyIndex);
    const stoppedAt = this.#stops.get(CreateIndex) ?? CreateIndex;
    const children = jobs.filter((it) => it.ParentID === ID);
    if (children.some((it) => it.CreateIndex < CreateIndex)) this.#heirs.add(CreateIndex);
    const family = new Set([...(this.#families.get(CreateIndex) ?? []), ...children.map((it) => it.ID)]);
    this.#families.set(CreateIndex, family);
    const wasDead = before.jobs.some((it) => it.CreateIndex === CreateIndex && it.Status === "dead");
    const isGone = (old: Json) => old.JobID === ID && !evaluations.some((it) => it.ID === old.ID);
    if ((wasDead || hasFailure(before, ID)) && before.evaluations.some(isGone)) this.#thinned.add(CreateIndex);
    return {
      ID,
      hasFailure: hasFailure(this.#lists, ID),
      waitsForOldEvaluation: open.length > 0 && open.every((it) => it.CreateIndex < stoppedAt),
      hasInherited: this.#heirs.has(CreateIndex),
      childrenEver: family.size,
      allocatedGroups: [...new Set(allocations.filter((it) => it.JobID === ID).map((it) => it.TaskGroup))],
      hasLostRecords: this.#thinned.has(CreateIndex),
    };
  }
}

function hasFailure({ allocations }: Lists, job: string): boolean {
  return allocations.some(
    (it) => it.JobID === job && it.ClientStatus === "failed" && it.DesiredStatus === "run" && !it.NextAllocation,
  );
}

const byAge = (a: Json, b: Json): number => a.CreateIndex - b.CreateIndex;

function versionView({ Version, Stop, Stable, VersionTag, Constraints, TaskGroups }: Json, first: number): VersionView {
  const groups = TaskGroups.map(({ Name, Count, Tasks, Update, ReschedulePolicy }: Json): [string, GroupView] => [
    Name,
    {
      count: Count,
      task: Tasks[0].Name,
      rolls: Update?.MaxParallel > 0,
      canaries: Update?.Canary ?? 0,
      isManual: Update?.HealthCheck === "manual",
      reschedules: Boolean(ReschedulePolicy?.Attempts || ReschedulePolicy?.Unlimited),
    },
  ]);
  const [tag, fitsNodes] = [VersionTag?.Name, !Constraints?.length];
  return { Version: Version - first, Stop, Stable, tag, fitsNodes, groups: Object.fromEntries(groups) };
}

function deploymentView({ JobVersion, Status, StatusDescription, TaskGroups }: Json): Json {
  // Nomad has `null` for a system job's group with count 0.
  const deployed = Object.entries<Json>(TaskGroups).filter(([, it]) => it !== null);
  const groups = deployed.map(([name, it]) => {
    const { DesiredTotal, DesiredCanaries, Promoted, PlacedAllocs, HealthyAllocs, UnhealthyAllocs } = it;
    const progress = Status === "failed" ? {} : { PlacedAllocs, HealthyAllocs, UnhealthyAllocs };
    return [name, { DesiredTotal, DesiredCanaries, Promoted, ...progress }];
  });
  return { JobVersion, Status, StatusDescription, groups: Object.fromEntries(groups) };
}
