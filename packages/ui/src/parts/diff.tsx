// What a plan or a version changes, as the API tells it: objects in objects, each with its fields.

import type { FieldDiff, JobDiff, ObjectDiff } from "@steppe/api-client";
import type { ComponentChildren } from "preact";
import { valueText } from "../diff-values.ts";

const SIGNS: ReadonlyMap<string, string> = new Map([
  ["Added", "+"],
  ["Deleted", "−"],
  ["Edited", "±"],
]);

interface Part {
  readonly Type: string;
  readonly Name: string;
  readonly Fields: readonly FieldDiff[] | null;
  readonly Objects: readonly ObjectDiff[] | null;
}

export function Diff({ diff }: { readonly diff: JobDiff }) {
  if (diff.Type === "None") return <p class="faint">No changes.</p>;
  return (
    <div class="diff mono">
      <Changes block="job" {...diff} />
      {(diff.TaskGroups ?? []).filter(isChange).map((group) => (
        <DiffPart key={group.Name} kind="group" part={group} notes={updatesOf(group.Updates ?? {})}>
          {(group.Tasks ?? []).filter(isChange).map((task) => (
            <DiffPart key={task.Name} kind="task" part={task} notes={task.Annotations ?? []} />
          ))}
        </DiffPart>
      ))}
    </div>
  );
}

const isChange = ({ Type }: { readonly Type: string }) => Type !== "None";

function updatesOf(updates: Readonly<Record<string, number>>): string[] {
  return Object.entries(updates).map(([kind, count]) => `${count} ${kind}`);
}

function DiffPart({ kind, part, notes = [], children }: DiffPartProps) {
  return (
    <div class={`part ${part.Type}`}>
      <span class="sign">{SIGNS.get(part.Type)}</span> {kind} <strong>{part.Name}</strong>
      {notes.length > 0 && <span class="faint"> ({notes.join(", ")})</span>}
      <Changes block={kind || part.Name} {...part} />
      {children}
    </div>
  );
}

interface DiffPartProps {
  readonly kind: string;
  readonly part: Part;
  readonly notes?: readonly string[];
  readonly children?: ComponentChildren;
}

function Changes({ block, Fields, Objects }: Pick<Part, "Fields" | "Objects"> & { readonly block: string }) {
  return (
    <>
      {(Fields ?? []).filter(isChange).map(({ Type, Name, Old, New, Annotations }) => (
        <div key={Name} class={`field ${Type}`}>
          <span class="sign">{SIGNS.get(Type)}</span> {Name}:{" "}
          {Type !== "Added" && <del>{valueText(block, Name, Old) || '""'}</del>}
          {Type === "Edited" && " → "}
          {Type !== "Deleted" && <ins>{valueText(block, Name, New) || '""'}</ins>}
          {(Annotations ?? []).length > 0 && <span class="faint"> ({Annotations?.join(", ")})</span>}
        </div>
      ))}
      {(Objects ?? []).filter(isChange).map((part, n) => (
        <DiffPart key={n} kind="" part={part} />
      ))}
    </>
  );
}
