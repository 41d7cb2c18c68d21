import { toJson } from "@steppe/model";
import type { JobDiff, TaskGroupDiff } from "@steppe/proto";

/** Groups of a diff whose text is made in one go. With thousands of them it has ten megabytes. */
const GROUPS_AT_ONCE = 100;
/** Stands for the groups in a text that was made without them: no name or value can, as quotes are escaped there. */
const NO_GROUPS = '"TaskGroups":null';

export function isLong(diff: JobDiff | undefined): diff is JobDiff {
  return diff !== undefined && diff.TaskGroups.length > GROUPS_AT_ONCE;
}

/** JSON of a diff, or of what has one, piece by piece. `write` gives the text of it with the diff that it is handed. */
export function* diffPieces(diff: JobDiff, write: (diff: JobDiff) => string): Generator<string> {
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
