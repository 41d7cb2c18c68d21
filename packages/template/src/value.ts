// What templates work on, and how Go sees it.
//
//   Go       nil        bool     string  int, uint  float   slice  map           struct        func
//   here     undefined  boolean  string  bigint     number  array  Map or GoMap  plain object  function
//
// A nil pointer is null, which differs from undefined only in how it is printed.
// Fields are own properties, and nothing else of an object can be reached.
export type Kind = "nil" | "bool" | "string" | "int" | "float" | "list" | "map" | "struct" | "func";

/** A method by this name makes the text of a struct, as Go's `String()` does. */
export const STRING = Symbol("String");

/** A map with methods, and what stands for a key that is missing. */
export class GoMap extends Map<string, unknown> {
  readonly methods: Readonly<Record<string, () => unknown>>;
  readonly zero: unknown;

  constructor(
    entries: Iterable<readonly [string, unknown]>,
    { methods = {}, zero }: { readonly methods?: GoMap["methods"]; readonly zero?: unknown } = {},
  ) {
    super(entries);
    this.methods = methods;
    this.zero = zero;
  }
}

export function kindOf(value: unknown): Kind {
  switch (typeof value) {
    case "undefined":
      return "nil";
    case "boolean":
      return "bool";
    case "string":
      return "string";
    case "bigint":
      return "int";
    case "number":
      return "float";
    case "function":
      return "func";
    default:
      if (value === null) return "nil";
      if (Array.isArray(value)) return "list";
      return value instanceof Map ? "map" : "struct";
  }
}

/** Whether `if` and `with` take it: neither nil nor empty nor zero. */
export function isTrue(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  if (value instanceof Map) return value.size > 0;
  return kindOf(value) === "struct" || Boolean(value);
}

/** In the order in which Go ranges over a map, and prints it. */
export function sortedEntries(map: ReadonlyMap<unknown, unknown>): [unknown, unknown][] {
  return [...map].sort(([a], [b]) => ((a as string) < (b as string) ? -1 : 1));
}

/** As `%v` prints it. */
export function goString(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(goString).join(" ")}]`;
  if (value instanceof Map) {
    return `map[${sortedEntries(value)
      .map(([key, item]) => `${goString(key)}:${goString(item)}`)
      .join(" ")}]`;
  }
  switch (typeof value) {
    case "number":
      return floatText(value);
    case "undefined":
      return "<nil>";
    case "function":
      return "<func>";
    case "object":
      if (value === null) return "<nil>";
      if (STRING in value) return String((value[STRING] as () => string)());
      return `{${Object.values(value).map(goString).join(" ")}}`;
    default:
      return String(value);
  }
}

/** As `%g`: with an exponent below 1e-4 and from 1e+06 on, or from as many digits as it has. */
export function floatText(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  const [digits = "", power = "0"] = value.toExponential().split("e");
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 21 && (exponent < 6 || value === 0)) return String(value);
  return `${digits}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}

/** Throws when Go would not compare them. */
export function isEqual(a: unknown, b: unknown): boolean {
  const [kindA, kindB] = [kindOf(a), kindOf(b)];
  if (kindA === "nil" || kindB === "nil") return kindA === kindB;
  if (kindA !== kindB) throw new Error("incompatible types for comparison");
  if (["list", "map", "func"].includes(kindA)) throw new Error(`non-comparable type ${kindA}`);
  return kindA === "struct" ? goString(a) === goString(b) : a === b;
}

/** Below, at or above 0. Throws for what has no order. */
export function compare(a: unknown, b: unknown): number {
  const kind = kindOf(a);
  if (!["string", "int", "float"].includes(kind)) throw new Error(`invalid type for comparison: ${kind}`);
  if (kind !== kindOf(b)) throw new Error("incompatible types for comparison");
  const [left, right] = [a as string, b as string];
  return left < right ? -1 : left > right ? 1 : 0;
}
