import type { Job, JobSubmission, JobSummary, ScalingEvent } from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import { logSupports } from "../log-version.ts";
import type { AllocationState } from "./allocations.ts";
import { type Indexed, LazyIndexes } from "./lazy-indexes.ts";
import { NameCounts } from "./name-counts.ts";

/** The untagged versions kept per job, including the newest (Nomad's default for `job_tracked_versions`). */
const TRACKED_VERSIONS = 6;

/** The scaling events kept per group, as in Nomad. */
const SCALING_EVENTS = 10;

/** Shared empty collections, to save memory: most of a typical job's collections are empty. */
const NONE: ReadonlySet<never> = new Set();
const NOTHING: ReadonlyMap<string, never> = new Map<string, never>();

const NO_SUBMISSIONS: readonly never[] = [];

/** A job with its versions, allocations, children and summary. `Job` objects are replaced, never changed in place. */
export class JobState {
  readonly key: JobKey;
  readonly #versions: Job[];
  /** Those of the table, while the job is in it. */
  #indexes: LazyIndexes<JobState> | undefined = undefined;
  #allocations: Set<AllocationState> | undefined = undefined;
  #names: Map<string, NameCounts> | undefined = undefined;
  /** Keys of periodic and dispatched children, including those of an earlier job with this ID. The table sets them. */
  children: ReadonlySet<JobKey> = NONE;
  #scalingEvents: Map<string, ScalingEvent[]> | undefined = undefined;
  liveAllocations = 0;
  summary: JobSummary;
  allocationsIndex: number;
  /** The submitted sources (job files) of the tracked versions, oldest first. */
  submissions: readonly JobSubmission[] = NO_SUBMISSIONS;
  /** The index of the job's last scaling event; 0 if there is none. */
  scalingIndex = 0;
  /** Unix nanoseconds of the last periodic launch, or of the registration. */
  lastLaunch = 0;
  /**
   * `rollout` numbers the job's last multiregion registration or global stop, in Unix nanoseconds; 0 if there is none.
   * `rolloutVersion` is the job version that the last such registration created, or found unchanged.
   */
  rollout = 0;
  rolloutVersion = 0;

  constructor(job: Job, summary: JobSummary) {
    this.key = jobKey(job.Namespace, job.ID);
    this.#versions = [job];
    this.summary = summary;
    this.allocationsIndex = job.CreateIndex;
  }

  get allocations(): ReadonlySet<AllocationState> {
    return this.#allocations ?? NONE;
  }

  addAllocation(allocation: AllocationState): void {
    this.#allocations ??= new Set();
    this.#allocations.add(allocation);
  }

  removeAllocation(allocation: AllocationState): void {
    this.#allocations?.delete(allocation);
  }

  /** By group: how many live allocations hold each name index. A canary shares its name with another allocation. */
  get names(): ReadonlyMap<string, NameCounts> {
    return this.#names ?? NOTHING;
  }

  /** The group's name counts, for the caller to modify. */
  namesOf(group: string): NameCounts {
    this.#names ??= new Map();
    let names = this.#names.get(group);
    if (names === undefined) {
      names = new NameCounts();
      this.#names.set(group, names);
    }
    return names;
  }

  /** By group, newest first. */
  get scalingEvents(): ReadonlyMap<string, ScalingEvent[]> {
    return this.#scalingEvents ?? NOTHING;
  }

  restoreScalingEvents(group: string, events: ScalingEvent[]): void {
    this.#scalingEvents ??= new Map();
    this.#scalingEvents.set(group, events);
  }

  /** The tracked versions, oldest first. The last is the current job. */
  get versions(): readonly Job[] {
    return this.#versions;
  }

  get job(): Job {
    return this.#versions[this.#versions.length - 1] as Job;
  }

  addVersion(job: Job): void {
    this.#setVersion(this.#versions.length, job);
  }

  /** Replaces the tracked versions that are keys of `replacements`. */
  replaceVersions(replacements: ReadonlyMap<Job, Job>): void {
    for (const [at, version] of this.#versions.entries()) this.#setVersion(at, replacements.get(version) ?? version);
  }

  #setVersion(at: number, job: Job): void {
    this.#indexes?.replace(this, undefined);
    this.#versions[at] = job;
    this.#indexes?.replace(undefined, this);
  }

  /** For the table: moves the job into its indexes, or out of them. */
  indexIn(indexes: LazyIndexes<JobState> | undefined): void {
    this.#indexes?.replace(this, undefined);
    this.#indexes = indexes;
    this.#indexes?.replace(undefined, this);
  }

  version(version: number): Job | undefined {
    return this.versions.findLast((job) => job.Version === version);
  }

  /**
   * Drops the oldest untagged versions beyond the limit, except those that a rollback or a failover would return to: the
   * newest proved one, and the newest stable one. Allocations keep their own reference.
   */
  pruneVersions(logVersion: number): void {
    const untagged = this.versions.filter(({ VersionTag }) => VersionTag === undefined);
    if (untagged.length <= TRACKED_VERSIONS) return;
    const proved = this.versions.findLast(({ Proved }) => Proved);
    // As in Nomad, a tagged stable version does not displace an older untagged one.
    const stable = logSupports(logVersion, "jobHistory") ? untagged.findLast(({ Stable }) => Stable) : undefined;
    const droppable = untagged.filter((it) => it !== proved && it !== stable);
    for (const dropped of droppable.slice(0, untagged.length - TRACKED_VERSIONS)) {
      this.#versions.splice(this.versions.indexOf(dropped), 1);
      this.submissions = this.submissions.filter(({ Version }) => Version !== dropped.Version);
    }
  }

  /** The groups that have left something behind, and that no tracked version and no allocation has any more. */
  formerGroups(): Set<string> {
    const former = new Set([...Object.keys(this.summary.Summary), ...this.scalingEvents.keys(), ...this.names.keys()]);
    for (const { TaskGroups } of this.versions) for (const { Name } of TaskGroups) former.delete(Name);
    if (former.size > 0) for (const { TaskGroup } of this.allocations) former.delete(TaskGroup);
    return former;
  }

  /** Drops a group's name counts and scaling events. */
  forgetGroup(group: string): void {
    this.#names?.delete(group);
    this.#scalingEvents?.delete(group);
  }

  sourceOf(version: number): JobSubmission | undefined {
    return this.submissions.find(({ Version }) => Version === version);
  }

  /** Stores a version's submitted source, replacing any earlier source of that version. */
  submit(submission: JobSubmission): void {
    const at = this.submissions.findIndex(({ Version }) => Version === submission.Version);
    this.submissions = at < 0 ? [...this.submissions, submission] : this.submissions.with(at, submission);
  }

  addScalingEvent(group: string, event: ScalingEvent): void {
    const events = this.scalingEvents.get(group) ?? [];
    this.restoreScalingEvents(group, [event, ...events].slice(0, SCALING_EVENTS));
    this.scalingIndex = event.CreateIndex;
  }

  /** Changes bookkeeping fields of the newest version. */
  amend(fields: Partial<Job>): void {
    this.#setVersion(this.#versions.length - 1, { ...this.job, ...fields });
  }

  /** Changes bookkeeping fields of any tracked version. */
  amendVersion(version: number, fields: Partial<Job>): void {
    const at = this.versions.findIndex((job) => job.Version === version);
    if (at >= 0) this.#setVersion(at, { ...(this.versions[at] as Job), ...fields });
  }
}

export class JobTable {
  readonly byKey: Map<JobKey, JobState> = new Map();
  /** An index may depend on the current version of a job, and on nothing else of it. */
  readonly #indexes = new LazyIndexes(this.byKey);
  readonly indexed: Indexed<JobState>["indexed"] = (kind) => this.#indexes.of(kind);
  /** System and sysbatch jobs that are not stopped. */
  readonly system: Set<JobState> = new Set();
  readonly periodic: Set<JobState> = new Set();
  /** The jobs with a `rollout`, even stopped ones. Indexed because every other region polls them twice a second. */
  readonly multiregion: Set<JobState> = new Set();
  /** By the parent's key, whether or not the parent exists. */
  readonly #children: Map<JobKey, Set<JobKey>> = new Map();
  /** Caches the last lookup of `of`: commands change many allocations of one job version in a row. */
  #asked: Job | undefined = undefined;
  #found: JobState | undefined = undefined;

  /** The job to which a version belongs. */
  of(version: Job): JobState | undefined {
    if (this.#asked !== version) {
      this.#asked = version;
      this.#found = this.get(version.Namespace, version.ID);
    }
    return this.#found;
  }

  get(namespace: string, id: string): JobState | undefined {
    return this.byKey.get(jobKey(namespace, id));
  }

  add(state: JobState): void {
    this.#asked = undefined;
    this.byKey.set(state.key, state);
    state.indexIn(this.#indexes);
    this.classify(state);
    state.children = this.#children.get(state.key) ?? NONE;
    this.#setChild(state, true);
  }

  /** Call after the newest version or the rollout changed. */
  classify(state: JobState): void {
    const { Type, Stop, Periodic } = state.job;
    setMembership(this.system, state, !Stop && (Type === "system" || Type === "sysbatch"));
    setMembership(this.periodic, state, !Stop && Periodic !== undefined);
    setMembership(this.multiregion, state, state.rollout !== 0);
  }

  remove(state: JobState): void {
    this.#asked = undefined;
    this.byKey.delete(state.key);
    state.indexIn(undefined);
    this.system.delete(state);
    this.periodic.delete(state);
    this.multiregion.delete(state);
    this.#setChild(state, false);
  }

  #setChild({ key, job }: JobState, isChild: boolean): void {
    if (job.ParentID === "") return;
    const parentKey = jobKey(job.Namespace, job.ParentID);
    const children = this.#children.get(parentKey) ?? new Set();
    setMembership(children, key, isChild);
    if (children.size > 0) this.#children.set(parentKey, children);
    else this.#children.delete(parentKey);
    const parent = this.byKey.get(parentKey);
    if (parent !== undefined) parent.children = children;
  }
}

function setMembership<T>(set: Set<T>, item: T, member: boolean): void {
  if (member) set.add(item);
  else set.delete(item);
}
