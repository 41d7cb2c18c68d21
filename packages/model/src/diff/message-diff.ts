// What differs between two messages of one kind, computed over the schema table: a new field of
// the contract shows in job diffs without a line here.
import { type FieldDiff, type ObjectDiff, own } from "@steppe/proto";
import type { FieldName, FieldSchema } from "@steppe/proto/schema";
import { fieldsOf } from "../json/json-fields.ts";
import { compareText } from "../text/go-text.ts";
import { fieldComparator, type Same, sameMessage } from "./same.ts";

type Fields = Readonly<Record<string, unknown>>;
type Entries = ReadonlyMap<string, unknown>;

export interface MessageDiff {
  readonly fields: FieldDiff[];
  readonly objects: ObjectDiff[];
}

/** Where the API calls a block otherwise than the contract does: by field, then by message. */
const NAMES: Readonly<Record<string, string>> = {
  ReservedPorts: "Static Port",
  DynamicPorts: "Dynamic Port",
  TaskArtifact: "Artifact",
  NetworkResource: "Network",
  RequestedDevice: "Device",
  ServiceCheck: "Check",
  VolumeRequest: "Volume",
};

/** What tells the items of a list apart, so that a changed one shows as edited. Of others each is new or gone. */
const KEYS: readonly FieldName[] = ["Name", "Label", "DestPath"];

export type Differ = (a: object | undefined, b: object | undefined) => MessageDiff;

/** Finds the differences of two messages, either of which may be absent; `ignored` names fields that do not count. */
export function differ(message: string, ignored: readonly string[]): Differ {
  let counted: readonly { readonly field: FieldSchema; readonly same: Same }[] | undefined;
  return (a, b) => {
    counted ??= fieldsOf(message)
      .filter(({ name }) => !ignored.includes(name))
      .map((field) => ({ field, same: fieldComparator(field) }));
    const diff: MessageDiff = { fields: [], objects: [] };
    for (const { field, same } of counted) {
      const old = (a as Fields | undefined)?.[field.name];
      const next = (b as Fields | undefined)?.[field.name];
      if (old === next || (a !== undefined && b !== undefined && same(old, next))) continue;
      diffField(field, old, next, diff);
    }
    return { fields: diff.fields.filter(isChange).sort(byName), objects: diff.objects.sort(byName) };
  };
}

/** A job that is read has these filled in, so they would differ whenever it is submitted again. */
const POLICY_BOOKKEEPING: readonly string[] = ["ID", "CreateIndex", "ModifyIndex"];
const byName = (x: { Name: string }, y: { Name: string }): number => compareText(x.Name, y.Name);

export function typeOf(old: unknown, next: unknown): "Added" | "Deleted" | "Edited" {
  return old === undefined ? "Added" : next === undefined ? "Deleted" : "Edited";
}

/** Adds the unchanged texts of the field too. */
function diffField(field: FieldSchema, a: unknown, b: unknown, into: MessageDiff): void {
  const { name, kind, shape } = field;
  if (shape === "list" && kind === "message") diffList(field, listOf(a), listOf(b), into.objects);
  else if (shape === "list") pushObject(into.objects, name, a, b, compareSets(name, listOf(a), listOf(b)));
  else if (shape === "map" && kind === "message") diffMap(field, entriesOf(a), entriesOf(b), into.objects);
  else if (shape === "map") compareTexts(flattened(name, a), flattened(name, b), into.fields);
  else if (kind === "message") pushMessage(into.objects, field, a as object | undefined, b as object | undefined);
  else if (kind === "struct") pushObject(into.objects, name, a, b, compareTexts(flatJson(a), flatJson(b)));
  else into.fields.push(fieldDiff(name, textOf(a), textOf(b)));
}

const listOf = (value: unknown): readonly unknown[] => (value ?? []) as readonly unknown[];
const entriesOf = (value: unknown): Entries => new Map(Object.entries(value ?? {}));

const isChange = ({ Type }: FieldDiff): boolean => Type !== "None";

type Texts = ReadonlyMap<string, string>;

/** All texts by name; an absent one is empty. */
function compareTexts(a: Texts, b: Texts, into: FieldDiff[] = []): FieldDiff[] {
  for (const [name, text] of a) into.push(fieldDiff(name, text, b.get(name) ?? ""));
  for (const [name, text] of b) if (!a.has(name)) into.push(fieldDiff(name, "", text));
  return into;
}

function fieldDiff(Name: string, Old: string, New: string): FieldDiff {
  const Type = Old === New ? "None" : typeOf(Old || undefined, New || undefined);
  return { Type, Name, Old, New, Annotations: [] };
}

/** Lists of plain values compare as sets. */
function compareSets(name: string, a: readonly unknown[], b: readonly unknown[]): FieldDiff[] {
  const [old, next] = [new Set(a.map(textOf)), new Set(b.map(textOf))];
  const gone = [...old].filter((text) => !next.has(text)).map((text) => fieldDiff(name, text, ""));
  const fresh = [...next].filter((text) => !old.has(text)).map((text) => fieldDiff(name, "", text));
  const kept = [...old].filter((text) => next.has(text)).map((text) => fieldDiff(name, text, text));
  return [...fresh, ...gone, ...kept];
}

function pushObject(into: ObjectDiff[], name: string, a: unknown, b: unknown, fields: FieldDiff[]): void {
  if (!fields.some(isChange)) return;
  const isEmpty = (value: unknown) => value === undefined || Object.keys(value as object).length === 0;
  const Type = typeOf(isEmpty(a) ? undefined : a, isEmpty(b) ? undefined : b);
  into.push({ Type, Name: name, Fields: fields.sort(byName), Objects: [] });
}

/** Below the top, the API shows the fields that are the same beside those that changed. */
function pushMessage(into: ObjectDiff[], field: FieldSchema, a: object | undefined, b: object | undefined): void {
  const message = field.message as string;
  if (sameMessage(message, a, b)) return;
  const diff: MessageDiff = { fields: [], objects: [] };
  for (const inner of fieldsOf(message)) {
    if (message === "ScalingPolicy" && POLICY_BOOKKEEPING.includes(inner.name)) continue;
    diffField(inner, (a as Fields | undefined)?.[inner.name], (b as Fields | undefined)?.[inner.name], diff);
  }
  const isNew = (a === undefined) !== (b === undefined);
  if (!isNew && diff.objects.length === 0 && !diff.fields.some(isChange)) return;
  into.push({
    Type: typeOf(a, b),
    Name: nameOf(field),
    Fields: diff.fields.sort(byName),
    Objects: diff.objects.sort(byName),
  });
}

function nameOf({ name, message, shape }: FieldSchema): string {
  return NAMES[name] ?? (shape === undefined ? name : (own(NAMES, message as string) ?? (message as string)));
}

function diffList(field: FieldSchema, a: readonly unknown[], b: readonly unknown[], into: ObjectDiff[]): void {
  if (a.length === 0 && b.length === 0) return;
  const fields = fieldsOf(field.message as string);
  const key = KEYS.find((name) => fields.some((it) => it.name === name));
  const keyOf = (item: unknown): string => (key === undefined ? "" : String((item as Fields)[key])) || plain(item);
  const byKey = (items: readonly unknown[]) => new Map(items.map((it) => [keyOf(it), it]));
  diffMap(field, byKey(a), byKey(b), into);
}

const plain = (item: unknown): string => JSON.stringify(item);

function diffMap(field: FieldSchema, a: Entries, b: Entries, into: ObjectDiff[]): void {
  for (const key of [...new Set([...a.keys(), ...b.keys()])].sort(compareText)) {
    pushMessage(into, field, a.get(key) as object | undefined, b.get(key) as object | undefined);
  }
}

function flattened(name: string, map: unknown): Texts {
  return new Map(Object.entries(map ?? {}).map(([key, value]) => [`${name}[${key}]`, textOf(value)]));
}

/** A free-form object as texts by path: `args[0]`, `labels.tier`. */
function flatJson(value: unknown, path = "", into = new Map<string, string>()): Texts {
  if (value === undefined || value === null) return into;
  if (typeof value !== "object") return into.set(path, textOf(value));
  for (const [key, item] of Object.entries(value)) {
    flatJson(item, Array.isArray(value) ? `${path}[${key}]` : path === "" ? key : `${path}.${key}`, into);
  }
  return into;
}

function textOf(value: unknown): string {
  if (value === undefined || value === null) return "";
  if (value instanceof Uint8Array) return value.length === 0 ? "" : `${value.length} bytes`;
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}
