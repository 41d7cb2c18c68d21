import {
  type DesiredUpdates,
  type Job,
  type JobDiff,
  own,
  type Task,
  type TaskDiff,
  type TaskGroup,
  type TaskGroupDiff,
} from "@steppe/proto";
import type { Steps } from "../steps.ts";
import { compareText } from "../text/go-text.ts";
import { isRestarted } from "./diff.ts";
import { differ, type MessageDiff, typeOf } from "./message-diff.ts";

/** Ignores what is not part of a specification, or only ever merged into the groups. The ID stands at the top. */
const diffOfJob = /* @__PURE__ */ differ("Job", [
  "ID",
  "TaskGroups",
  "Update",
  "Reschedule",
  "Migrate",
  "Status",
  "StatusDescription",
  "Stable",
  "Version",
  "VersionTag",
  "SubmitTime",
  "CreateIndex",
  "ModifyIndex",
  "JobModifyIndex",
  "NomadTokenID",
  "ConsulToken",
  "VaultToken",
  "Dispatched",
  "DispatchIdempotencyToken",
]);
/** The last three ignored fields are older forms of Disconnect. */
const diffOfGroup = /* @__PURE__ */ differ("TaskGroup", [
  "Name",
  "Tasks",
  "StopAfterClientDisconnect",
  "MaxClientDisconnect",
  "PreventRescheduleOnLost",
]);
const diffOfTask = /* @__PURE__ */ differ("Task", ["Name"]);

type Levels = readonly [job: Job, group: TaskGroup];

/**
 * What differs from version `a` to version `b` of a job; either may be absent, not both. A step for each group: with
 * thousands of them it takes long, and whoever runs it can see to others in between.
 */
export function* diffJobs(a: Job | undefined, b: Job | undefined): Steps<JobDiff> {
  const own = diffOfJob(a, b);
  const TaskGroups: TaskGroupDiff[] = [];
  for (const [x, y] of matched(a?.TaskGroups, b?.TaskGroups)) {
    TaskGroups.push(diffGroups(a, b, x, y));
    yield;
  }
  const isEdited = !isEmpty(own) || TaskGroups.some(({ Type }) => Type !== "None");
  return {
    Type: typeFor(a, b, isEdited),
    ID: (b ?? a)?.ID ?? "",
    Fields: own.fields,
    Objects: own.objects,
    TaskGroups,
  };
}

/**
 * Says of each group and task what the change does to what runs. `updates`: by group, as the scheduler counted them.
 */
export function annotateDiff(diff: JobDiff, updates: Readonly<Record<string, DesiredUpdates>>): void {
  for (const group of diff.TaskGroups) {
    const counted = own(updates, group.Name);
    if (counted === undefined) continue;
    for (const [field, name] of Object.entries(UPDATE_NAMES)) {
      const count = counted[field as keyof typeof UPDATE_NAMES];
      if (count > 0) group.Updates[name] = count;
    }
  }
}

const UPDATE_NAMES = {
  Ignore: "ignore",
  Place: "create",
  Migrate: "migrate",
  Stop: "destroy",
  InPlaceUpdate: "in-place update",
  DestructiveUpdate: "create/destroy update",
  Canary: "canary",
  Preemptions: "preemptions",
} as const satisfies Partial<Record<keyof DesiredUpdates, string>>;

function diffGroups(
  jobA: Job | undefined,
  jobB: Job | undefined,
  a: TaskGroup | undefined,
  b: TaskGroup | undefined,
): TaskGroupDiff {
  const own = diffOfGroup(a, b);
  for (const field of own.fields) {
    if (field.Name !== "Count") continue;
    field.Annotations = [Number(field.New) > Number(field.Old) ? "forces create" : "forces destroy"];
  }
  const levelsA: Levels | undefined = jobA && a && [jobA, a];
  const levelsB: Levels | undefined = jobB && b && [jobB, b];
  const Tasks = matched(a?.Tasks, b?.Tasks).map(([x, y]) => diffTasks(levelsA, levelsB, x, y));
  const isEdited = !isEmpty(own) || Tasks.some(({ Type }) => Type !== "None");
  const Name = (b ?? a)?.Name ?? "";
  return { Type: typeFor(a, b, isEdited), Name, Fields: own.fields, Objects: own.objects, Tasks, Updates: {} };
}

function diffTasks(
  levelsA: Levels | undefined,
  levelsB: Levels | undefined,
  a: Task | undefined,
  b: Task | undefined,
): TaskDiff {
  const own = diffOfTask(a, b);
  const Type = typeFor(a, b, !isEmpty(own));
  const restarts = Type === "Edited" && a && b && levelsA && levelsB && isRestarted([...levelsA, a], [...levelsB, b]);
  const edited = restarts === true ? "forces create/destroy update" : "forces in-place update";
  const annotation = { Added: "forces create", Deleted: "forces destroy", Edited: edited, None: "" }[Type];
  const Annotations = annotation === "" ? [] : [annotation];
  return { Type, Name: (b ?? a)?.Name ?? "", Fields: own.fields, Objects: own.objects, Annotations };
}

const isEmpty = ({ fields, objects }: MessageDiff): boolean => fields.length === 0 && objects.length === 0;

function typeFor(a: unknown, b: unknown, isEdited: boolean): "None" | "Added" | "Deleted" | "Edited" {
  const type = typeOf(a, b);
  return type === "Edited" && !isEdited ? "None" : type;
}

/** Pairs of the same name, by name; one side is missing where only the other has it. */
function matched<T extends { readonly Name: string }>(
  a: readonly T[] = [],
  b: readonly T[] = [],
): [T | undefined, T | undefined][] {
  const names = [...new Set([...a, ...b].map(({ Name }) => Name))].sort(compareText);
  const byName = (list: readonly T[]) => new Map(list.map((it) => [it.Name, it]));
  const [old, next] = [byName(a), byName(b)];
  return names.map((name) => [old.get(name), next.get(name)]);
}
