import { toJson } from "@steppe/model";
import type { JobDiff, TaskGroupDiff } from "@steppe/proto";

/** Task groups serialized per chunk. A diff with thousands of groups has ten megabytes of JSON. */
const GROUPS_AT_ONCE = 100;
/** Marks where to insert the groups. No name or value can contain this text, because its quotes would be escaped. */
const NO_GROUPS = '"TaskGroups":null';

export function isLong(diff: JobDiff | undefined): diff is JobDiff {
  return diff !== undefined && diff.TaskGroups.length > GROUPS_AT_ONCE;
}

/**
 * Yields a job diff's JSON in chunks of task groups. `write` serializes the diff that it is passed, alone or inside a
 * larger object.
 */
export function* diffChunks(diff: JobDiff, write: (diff: JobDiff) => string): Generator<string> {
  const groups = diff.TaskGroups;
  const text = write({ ...diff, TaskGroups: [] });
  if (groups.length === 0) return yield text;
  const at = text.indexOf(NO_GROUPS);
  yield `${text.slice(0, at)}"TaskGroups":[`;
  for (let from = 0; from < groups.length; from += GROUPS_AT_ONCE) {
    const some = groups.slice(from, from + GROUPS_AT_ONCE).map((it: TaskGroupDiff) => toJson("TaskGroupDiff", it));
    yield `${from === 0 ? "" : ","}${some.join(",")}`;
  }
  yield `]${text.slice(at + NO_GROUPS.length)}`;
}
