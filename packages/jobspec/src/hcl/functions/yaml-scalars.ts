// What a YAML scalar means to Nomad: booleans as in version 1.1 (`yes`, `off`), numbers as in 1.2 (`010` is ten, and
// `1_000` is text), and a timestamp becomes its text in RFC 3339.
import type { Scalar } from "yaml";
import { type Numeric, parseNumber, toText, type Value, wholeNumber } from "../value.ts";
import { refuse } from "./function.ts";

export const YAML_TAG = "tag:yaml.org,2002:";

const WORDS: ReadonlyMap<string, Value> = new Map([
  ...spellings("y yes true on", true),
  ...spellings("n no false off", false),
  ...spellings("null ~ ", null),
]);
const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?([eE][+-]?\d+)?$/;
const NOT_FINITE = /^([+-]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$/;
const TIMESTAMP =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:(?:[Tt](?=.*(?:Z|[+-]\d\d:\d\d)$)| +(?![^Z+-]*[Z+-]))(\d\d?):(\d\d?):(\d\d?)(?:[.,]\d+)?(Z|[+-]\d\d:\d\d)?)?$/;

/** In lower case, capitalized, and in upper case. */
function spellings(words: string, value: Value): [string, Value][] {
  return words
    .split(" ")
    .flatMap((word) => [word, word.replace(/^./, (first) => first.toUpperCase()), word.toUpperCase()])
    .map((word) => [word, value]);
}

export function scalarValue({ source: text = "", tag = "", type, range }: Scalar, document: string): Value {
  // Quotes win over a tag.
  if (type === "QUOTE_SINGLE" || type === "QUOTE_DOUBLE") return text;
  if (type === "PLAIN") return resolved(text, tag);
  // The library ends a block with a line break even where the document has none.
  const endsInMidLine = range?.[1] === document.length && document.slice(document.lastIndexOf("\n") + 1).trim() !== "";
  const value = resolved(endsInMidLine ? text.replace(/\n$/, "") : text, tag);
  // Nomad resolves a block like a plain scalar, and turns the result back into text: `yes` becomes "true".
  return value === null || tag !== "" ? value : toText(value);
}

function resolved(text: string, tag: string): Value {
  const name = tag.startsWith(YAML_TAG) ? tag.slice(YAML_TAG.length) : tag;
  if (!["", "bool", "float", "int", "null", "timestamp"].includes(name)) return text;
  if (WORDS.has(text)) return WORDS.get(text) ?? null;
  if (NOT_FINITE.test(text)) return refuse(`unsupported YAML value ${text}; numbers must be finite`);
  const isNumeric = name === "int" || name === "float";
  const value =
    (isNumeric ? undefined : timestampOf(text)) ?? numberOf(isNumeric ? text.replaceAll("_", "") : text, isNumeric);
  if (value !== undefined) return value;
  if (name === "null") return null;
  return name === "" ? text : refuse(`malformed YAML: cannot read ${JSON.stringify(text)} as !!${name}`);
}

/** Only with a tag may a number be binary, or have both a sign and a base. */
function numberOf(text: string, isTagged: boolean): Numeric | undefined {
  if ((isTagged ? /^[+-]?0(o[0-7]+|x[\da-f]+|b[01]+)$/i : /^0(o[0-7]+|x[\da-fA-F]+)$/).test(text)) {
    return wholeNumber(BigInt(text.replace(/^[+-]/, "")) * (text.startsWith("-") ? -1n : 1n));
  }
  const [found, sign = "", whole, fraction, exponent = ""] = DECIMAL.exec(text) ?? [];
  if (found === undefined) return undefined;
  return (
    parseNumber(`${sign}${whole || 0}.${fraction || 0}${exponent}`) ??
    refuse(`unsupported YAML value ${text}; the number is too large`)
  );
}

/** After a `T` the time needs a zone, and after a space it has none. Fractions of a second are dropped. */
function timestampOf(text: string): string | undefined {
  const [found, year, ...rest] = TIMESTAMP.exec(text) ?? [];
  if (found === undefined) return undefined;
  const [month, day, hour, minute, second] = rest.slice(0, 5).map((part = "") => part.padStart(2, "0"));
  const local = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
  // JavaScript reads February 30 as a day in March.
  const exists = new Date(`${local}Z`).toJSON()?.startsWith(local);
  return exists ? local + (rest[5] ?? "Z").replace(/[+-]00:00/, "Z") : undefined;
}
