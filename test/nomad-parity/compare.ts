// Compares what a scenario observed on the two systems, and checks the result against the list of differences. Pure.
import { isDeepStrictEqual } from "node:util";

export interface Mismatch {
  /** `scenario/label/field/…`. */
  readonly path: string;
  readonly steppe: unknown;
  readonly nomad: unknown;
}

/**
 * Where a listed difference shows, and Steppe's value there: a listed path does not excuse any other answer. After the
 * scenario's name, `*` stands for one part of the path; give Nomad's value too where that would cover too much.
 */
export type Evidence = readonly [path: string, steppe: unknown, nomad?: unknown];

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g;
const TIMESTAMP = /2\d{3}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)/g;
/** Unix nanoseconds since 2001; no duration is that long. */
const TIME_NS_MIN = 1e18;

/** Masks what differs from run to run. Zero stays, so a value that one system leaves unset still shows. */
export function normalize(value: unknown, folder: string, key = ""): unknown {
  if (typeof value === "string") {
    return value
      .replaceAll(folder, "<folder>")
      .replace(UUID, "<id>")
      .replace(TIMESTAMP, "<time>")
      .replace(/\/(dispatch|periodic)-\d+(-[\da-f]{8})?/g, "/$1-<launch>");
  }
  if (typeof value === "number" && value > 0 && key.endsWith("Index")) return "<index>";
  if (typeof value === "number" && value > TIME_NS_MIN) return "<nanoseconds>";
  if (Array.isArray(value)) return value.map((it) => normalize(it, folder));
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, it]) => [name, normalize(it, folder, name)]));
}

export function compare(path: string, steppe: unknown, nomad: unknown): Mismatch[] {
  if (isDeepStrictEqual(steppe, nomad)) return [];
  if (!isObject(steppe) || !isObject(nomad) || Array.isArray(steppe) !== Array.isArray(nomad)) {
    return [{ path, steppe, nomad }];
  }
  const [ours, theirs] = [new Map(Object.entries(steppe)), new Map(Object.entries(nomad))];
  const keys = new Set([...ours.keys(), ...theirs.keys()]);
  return [...keys].flatMap((key) => compare(`${path}/${key}`, ours.get(key), theirs.get(key)));
}

/** One line for each mismatch that is not listed, and for each listed one of this scenario that did not occur. */
export function problemsOf(scenario: string, mismatches: readonly Mismatch[], listed: readonly Evidence[]): string[] {
  const expected = listed.filter(([path]) => path.startsWith(`${scenario}/`));
  const unlisted = mismatches.filter((it) => !expected.some((evidence) => explains(evidence, it)));
  const stale = expected.filter((evidence) => !mismatches.some((it) => explains(evidence, it)));
  return [
    ...unlisted.map((it) => `${it.path}: Steppe ${JSON.stringify(it.steppe)}, Nomad ${JSON.stringify(it.nomad)}`),
    ...stale.map(([path]) => `${path}: no longer differs as listed; correct or remove its entry in differences.ts`),
  ];
}

function explains([pattern, ...values]: Evidence, mismatch: Mismatch): boolean {
  const [wanted, parts] = [pattern.split("/"), mismatch.path.split("/")];
  const isThere = wanted.length === parts.length && wanted.every((part, n) => part === "*" || part === parts[n]);
  return isThere && isDeepStrictEqual(values, [mismatch.steppe, mismatch.nomad].slice(0, values.length));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
