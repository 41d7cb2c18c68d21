// `scratch`, where a template keeps values across its blocks, and the `spew_` functions, which show values for debugging.
import { bytesOf, type Functions, goQuote, goString, sortedEntries, sprintf, typeName } from "@steppe/template";
import { mapOf, textOf } from "@steppe/template/functions";

/** The caller must clear `values` before each rendering. */
export function scratchFunction(values: Map<string, unknown>): Functions {
  const setter = (replaces: boolean) => (map: Map<string, unknown>, key: unknown, value: unknown) => {
    if (replaces || !map.has(textOf(key))) map.set(textOf(key), value);
    return "";
  };
  const [set, setNew] = [setter(true), setter(false)];
  const mapAt = (key: unknown) => {
    setNew(values, key, new Map());
    return mapOf(values.get(textOf(key))) as Map<string, unknown>;
  };
  const methods: Functions = {
    Key: (key) => values.has(textOf(key)),
    Get: (key) => values.get(textOf(key)),
    Set: (key, value) => set(values, key, value),
    SetX: (key, value) => setNew(values, key, value),
    MapSet: (name, key, value) => set(mapAt(name), key, value),
    MapSetX: (name, key, value) => setNew(mapAt(name), key, value),
    MapValues: (name) => sortedEntries(mapOf(values.get(textOf(name)))).map(([, value]) => value),
  };
  return { scratch: () => methods };
}

/** `spew_dump` and `spew_printf` do nothing here. In Nomad they write to the agent's stdout. */
export const SPEW_FUNCTIONS: Functions = {
  spew_dump: () => "",
  spew_printf: () => "",
  spew_sdump: (...values) => values.map((it) => `${dumped(it, "")}\n`).join(""),
  spew_sprintf: (format, ...values) => sprintf(textOf(format), values),
};

function dumped(value: unknown, margin: string): string {
  if (value === undefined || value === null) return "(interface {}) <nil>";
  const head = (length: number, more = "") => `(${typeName(value)}) ${length > 0 ? `(len=${length}${more}) ` : ""}`;
  if (typeof value === "string") return head(bytesOf(value).length) + goQuote(value);
  if (typeof value !== "object") return head(0) + goString(value);
  const inner = `${margin} `;
  const block = (lines: readonly string[]) =>
    `{\n${lines.map((it) => inner + it).join(",\n")}${lines.length > 0 ? "\n" : ""}${margin}}`;
  if (Array.isArray(value))
    return head(value.length, ` cap=${value.length}`) + block(value.map((it) => dumped(it, inner)));
  if (!(value instanceof Map))
    return head(0) + block(Object.entries(value).map(([name, it]) => `${name}: ${dumped(it, inner)}`));
  return head(value.size) + block(sortedEntries(value).map((pair) => pair.map((it) => dumped(it, inner)).join(": ")));
}
