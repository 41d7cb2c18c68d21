// Formats a job diff line by line: `+` added, `-` deleted, `+/-` edited.
import type { FieldDiff, JobDiff, ObjectDiff, TaskDiff, TaskGroupDiff } from "@steppe/api-client";
import { styled } from "./print.ts";

const MARKS: Readonly<Record<string, string>> = {
  Added: "+",
  Deleted: "-",
  Edited: "+/-",
};

/** The fields of added or deleted groups and tasks are shown only with `verbose`. */
export function jobDiff(diff: JobDiff, verbose: boolean): string {
  return [
    marked(diff.Type, 0, `Job: "${diff.ID}"`),
    ...details(diff, 0, verbose),
    ...(diff.TaskGroups ?? []).flatMap((group) => groupDiff(group, verbose)),
  ].join("\n");
}

function groupDiff(group: TaskGroupDiff, verbose: boolean): string[] {
  const updates = Object.entries(group.Updates ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([kind, count]) => `${count} ${kind}`);
  return [
    marked(group.Type, 0, `Task Group: "${group.Name}"${noted(updates)}`),
    ...details(group, 2, verbose),
    ...(group.Tasks ?? []).flatMap((task) => [
      marked(task.Type, 2, `Task: "${task.Name}"${noted(task.Annotations)}`),
      ...details(task, 4, verbose),
    ]),
  ];
}

function details(diff: JobDiff | TaskGroupDiff | TaskDiff, indent: number, verbose: boolean): string[] {
  return diff.Type === "Edited" || verbose ? content(diff, indent) : [];
}

function content({ Fields, Objects }: Pick<ObjectDiff, "Fields" | "Objects">, indent: number): string[] {
  const fields = Fields ?? [];
  const width = Math.max(0, ...fields.map(({ Name }) => Name.length));
  return [
    ...fields.map((field) => marked(field.Type, indent, `${`${field.Name}:`.padEnd(width + 1)} ${change(field)}`)),
    ...(Objects ?? []).flatMap((object) => [
      marked(object.Type, indent, `${object.Name} {`),
      ...content(object, indent + 2),
      marked("None", indent, "}"),
    ]),
  ];
}

function change({ Type, Old, New, Annotations }: FieldDiff): string {
  const text = Type === "Edited" ? `"${Old}" => "${New}"` : `"${Type === "Deleted" ? Old : New}"`;
  return text + noted(Annotations);
}

function noted(notes: readonly string[] | null | undefined): string {
  return notes === null || notes === undefined || notes.length === 0 ? "" : ` (${notes.join(", ")})`;
}

function marked(type: string, indent: number, text: string): string {
  return `${" ".repeat(indent)}${markOf(type)} ${text}`.trimEnd();
}

/** By type. Deciding on colours looks at the environment, which takes too long for each of thousands of lines. */
const styledMarks = new Map<string, string>();

function markOf(type: string): string {
  const known = styledMarks.get(type);
  if (known !== undefined) return known;
  const mark = (MARKS[type] ?? "").padEnd(3);
  const colour = type === "Added" ? "green" : type === "Deleted" ? "red" : "yellow";
  const shown = mark.trim() === "" ? mark : styled(colour, mark);
  styledMarks.set(type, shown);
  return shown;
}
