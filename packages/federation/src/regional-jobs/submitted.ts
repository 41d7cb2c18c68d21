// Recovers the submitted job from a regional job that a client has read, perhaps edited, and sent back. Pure.
//
// An edit goes to where the value came from: to all regions if the job set it, and to one region if that region's block
// or `job scale` did. Whatever was not edited is restored, including the defaults that the region filled in.
//
// If no region has the job, the submitted job is inferred. A group whose count equals the region's count is taken to
// have `count = 0`, and the values that the region overrides stay in that region.
import { isDeepStrictEqual } from "node:util";
import { canonicalizeJob, countIn, namesRegions, own, regionsOf } from "@steppe/model";
import type { Job, MultiregionRegion, RegionCount, TaskGroup } from "@steppe/proto";
import type { Counts } from "./counts.ts";

/** Empty values for the fields that servers set when they store a job. */
const UNSTORED = {
  Stop: false,
  Status: "",
  StatusDescription: "",
  Stable: false,
  Version: 0,
  VersionTag: undefined,
  SubmitTime: 0,
  CreateIndex: 0,
  ModifyIndex: 0,
  JobModifyIndex: 0,
  NomadTokenID: "",
  SubmittedBy: "",
  Rollout: 0,
  Proved: false,
} satisfies Partial<Job>;

/** Whether a multiregion job was read from a region. A job file has no indexes. */
export function wasStored(job: Job): boolean {
  return namesRegions(job) && job.CreateIndex + job.JobModifyIndex + job.SubmitTime > 0;
}

/** The stored registration behind the job that a client has read from one region, and sent back. */
export interface Source {
  readonly submitted: Job;
  /** `submitted` as it is stored in the region where the client read it, with admission defaults applied. */
  readonly regional: Job;
  /**
   * The task groups' counts in the version that the client read. Undefined if this region does not have that version.
   */
  readonly read: Counts | undefined;
}

export interface Recovered {
  readonly submitted: Job;
  /** Edited counts that apply only to the region from which the client read the job. */
  readonly counts: RegionCount[];
  /** The names of all edited values that apply only to the region from which the client read the job. */
  readonly regionalEdits: string[];
}

export function recoverSubmitted(given: Job, source: Source): Recovered {
  const { regional } = source;
  const edited = { ...structuredClone(given), ...UNSTORED };
  for (const group of edited.TaskGroups) group.Scaling &&= { ...group.Scaling, ID: "", CreateIndex: 0, ModifyIndex: 0 };
  const regionalEdits = moveEditsToBlock(edited, regional);
  const merged = restore(edited, { ...regional, ...UNSTORED }, withCommonDefaults(source.submitted)) as Job;
  const counts: RegionCount[] = [];
  const earlier = earlierGroups(given, source.submitted);
  const TaskGroups = merged.TaskGroups.map((group, at) => {
    const { Count } = given.TaskGroups[at] as TaskGroup;
    const before = earlier[at];
    if (before === undefined) return { ...group, Count };
    const declared = countIn(source.submitted, regional.Region, before);
    const read = source.read?.get(before.Name);
    if (Count === (read ?? declared)) return { ...group, Count: before.Count };
    const isShared = before.Count !== 0 && declared !== 0 && read === declared;
    // As in a job file, 0 stands for each region's count.
    if (isShared || !Count) return { ...group, Count };
    counts.push({ Region: regional.Region, Group: group.Name, Count, Since: undefined });
    return { ...group, Count: before.Count };
  });
  regionalEdits.push(...counts.map(({ Group }) => `the count of group "${Group}"`));
  return { submitted: { ...merged, TaskGroups }, counts, regionalEdits };
}

/** Matches each group to the earlier group of the same name, or else to a removed group in the same position. */
function earlierGroups(job: Job, earlier: Job): (TaskGroup | undefined)[] {
  const names = new Set(job.TaskGroups.map(({ Name }) => Name));
  const byName = new Map(earlier.TaskGroups.map((it) => [it.Name, it]));
  const gone = earlier.TaskGroups.map((it) => (names.has(it.Name) ? undefined : it));
  return job.TaskGroups.map(({ Name }, at) => byName.get(Name) ?? gone[at]);
}

/** Moves edits of region-specific values from the top level of `job` into its `region` block. Returns their names. */
function moveEditsToBlock(job: Job, regional: Job): string[] {
  const [block, before] = [blockOf(job, regional.Region), blockOf(regional, regional.Region)];
  if (block === undefined || before === undefined) return [];
  const moved: string[] = [];
  /**
   * Returns the new values for the job's top level and for its `region` block. If the block itself was edited, both
   * stay as given.
   */
  const move = <T>(name: string, value: T, read: T, inBlock: T, wasInBlock: T): [T, T] => {
    const isSet = (it: T) => it !== undefined && !isDeepStrictEqual(it, []);
    if (!isSet(inBlock)) return [value, inBlock];
    if (isDeepStrictEqual(value, inBlock)) return [read, inBlock];
    if (!isDeepStrictEqual(inBlock, wasInBlock)) return [value, inBlock];
    moved.push(name);
    return [read, value];
  };
  const datacenters = [job, regional, block, before].map((it) => it.Datacenters) as Four<string[]>;
  [job.Datacenters, block.Datacenters] = move("the datacenters", ...datacenters);
  const pools = [job, regional, block, before].map((it) => it.NodePool || undefined) as Four<string | undefined>;
  [job.NodePool = "", block.NodePool = ""] = move("the node pool", ...pools);
  const [meta, blockMeta] = [new Map(Object.entries(job.Meta)), new Map<string, string>()];
  for (const key of Object.keys(block.Meta)) {
    const values = [job, regional, block, before].map((it) => own(it.Meta, key)) as Four<string | undefined>;
    const [value, inBlock] = move(`the meta key "${key}"`, ...values);
    if (value === undefined) meta.delete(key);
    else meta.set(key, value);
    if (inBlock !== undefined) blockMeta.set(key, inBlock);
  }
  [job.Meta, block.Meta] = [Object.fromEntries(meta), Object.fromEntries(blockMeta)];
  return moved;
}

type Four<T> = [T, T, T, T];

function blockOf({ Multiregion }: Job, region: string): MultiregionRegion | undefined {
  return Multiregion?.Regions.find(({ Name }) => Name === region);
}

/** Applies the defaults that all regions share, so that the job differs from a regional job only in regional values. */
function withCommonDefaults(submitted: Job): Job {
  const job = { ...structuredClone(submitted), ...UNSTORED };
  canonicalizeJob(job, { region: "", priority: 0, nodePool: "" });
  for (const [at, { Scaling }] of job.TaskGroups.entries()) {
    if (Scaling !== undefined) Scaling.Min = submitted.TaskGroups[at]?.Scaling?.Min;
  }
  return job;
}

/** A three-way merge: returns `given`, with the `original` value wherever `given` is unchanged from `read`. */
function restore(given: unknown, read: unknown, original: unknown): unknown {
  if (isDeepStrictEqual(read, original)) return given;
  if (isDeepStrictEqual(given, read)) return original;
  if (isRecordList(given) && isRecordList(read) && isRecordList(original)) {
    const identify = (it: Record<string, unknown>) => it.Name || JSON.stringify(it);
    const [reads, originals] = [read, original].map((list) => new Map(list.map((it) => [identify(it), it])));
    return given.flatMap((it) => restore(it, reads?.get(identify(it)), originals?.get(identify(it))) ?? []);
  }
  if (!isRecord(given) || !isRecord(read) || !isRecord(original)) return given;
  const fields = Object.keys({ ...original, ...given }).map((key) => {
    return [key, restore(own(given, key), own(read, key), own(original, key))] as const;
  });
  // A protobuf message keeps its unset fields as `undefined`, but a map must drop a key that has no value.
  const isField = (key: string) => Object.hasOwn(given, key) && Object.hasOwn(original, key);
  return Object.fromEntries(fields.filter(([key, value]) => value !== undefined || isField(key)));
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

function isRecordList(value: unknown): value is Record<string, unknown>[] {
  return Array.isArray(value) && value.every(isRecord);
}

export interface Inferred {
  readonly submitted: Job;
  /**
   * The names of the values that could not be inferred: other regions inherit them from the submitted job, but no
   * available regional job shows them.
   */
  readonly unknown: string[];
}

/**
 * Infers the submitted job if its registration is not stored, as after a global stop that was written before
 * log version 9. Values that the job's region overrides are taken from the same version in other regions. `histories`
 * has each other region's versions, newest first.
 */
export function inferSubmitted(job: Job, histories: readonly (readonly Job[])[]): Inferred {
  const others = histories.flatMap((versions) => versions.find((it) => isSameVersion(it, job)) ?? []);
  const unknown: string[] = [];
  const common = <T>(name: string, overrides: (block: MultiregionRegion) => boolean, read: (job: Job) => T) => {
    const heirs = (job.Multiregion?.Regions ?? []).filter((it) => !overrides(it)).map(({ Name }) => Name);
    const heir = [job, ...others].find(({ Region }) => heirs.includes(Region));
    if (heir === undefined && heirs.length > 0) unknown.push(name);
    return heir && read(heir);
  };
  const meta = Object.keys(job.Meta).flatMap((key) => {
    const value = common(
      `the meta key "${key}"`,
      (it) => Object.hasOwn(it.Meta, key),
      (it) => own(it.Meta, key),
    );
    return value === undefined ? [] : [[key, value] as const];
  });
  const submitted = {
    ...job,
    Meta: Object.fromEntries(meta),
    Datacenters:
      common(
        "the datacenters",
        (it) => it.Datacenters.length > 0,
        (it) => it.Datacenters,
      ) ?? [],
    NodePool:
      common(
        "the node pool",
        (it) => it.NodePool !== "",
        (it) => it.NodePool,
      ) ?? "",
    TaskGroups: job.TaskGroups.map((group, at) => inferGroup(job, [job, ...others], group, at)),
  };
  // With no other region to compare, a count that differs from the region block's could come from the job file or from
  // `job scale`.
  const uncompared =
    others.length === 0 && regionsOf(job).length > 1 ? submitted.TaskGroups.filter(({ Count }) => Count !== 0) : [];
  return { submitted, unknown: [...unknown, ...uncompared.map(({ Name }) => `the count of group "${Name}"`)] };
}

/** Compares by content, because version numbers differ between regions, and defaults may differ too. */
function isSameVersion(a: Job, b: Job): boolean {
  const essentials = ({ Multiregion, TaskGroups }: Job) => [
    Multiregion,
    TaskGroups.map(({ Name, Tasks }) => [Name, Tasks.map(({ Driver, Config, Env }) => [Driver, Config, Env])]),
  ];
  return isDeepStrictEqual(essentials(a), essentials(b));
}

/**
 * Infers the group's `count` in the job file: the value that matches the most regions, since some may have been scaled.
 * Ties go to 0, which stands for the count in each `region` block.
 */
export function inferGroup(job: Job, regionals: readonly Job[], group: TaskGroup, at: number): TaskGroup {
  const seen = regionals.map(({ Region, TaskGroups }) => ({ Region, ...TaskGroups[at] }));
  const explained = (Count: number) => seen.filter((it) => countIn(job, it.Region, { Count }) === it.Count).length;
  const [Count] = [0, ...seen.map((it) => it.Count ?? 0)].sort((a, b) => explained(b) - explained(a));
  // If the regions' scaling minimums differ, the submitted job omitted `Min`, which defaulted to each region's count.
  const isDefault = seen.some(({ Scaling }) => Scaling?.Min !== group.Scaling?.Min);
  return {
    ...group,
    Count,
    Scaling: group.Scaling && { ...group.Scaling, Min: isDefault ? undefined : group.Scaling.Min },
  };
}
