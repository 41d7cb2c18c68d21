import { compileRegexp, type Regexp } from "@steppe/model/regexp";
import { isList, toInteger, toJsonText, toList, toNumber, toNumeric, toText, type Value } from "../value.ts";
import { checkLength, type FunctionTable, joined, MANY, refuse, taking } from "./function.ts";

export const TEXT_FUNCTIONS: FunctionTable = {
  upper: taking(1, 1, (text = null) => toText(text).toUpperCase()),
  lower: taking(1, 1, (text = null) => toText(text).toLowerCase()),
  title: taking(1, 1, (text = null) =>
    toText(text).replace(/(?<![\p{L}\p{N}_'])\p{Ll}/gu, (letter) => letter.toUpperCase()),
  ),
  trimspace: taking(1, 1, (text = null) => toText(text).trim()),
  tostring: taking(1, 1, (value = null) => (value === null ? null : toText(value))),
  tonumber: taking(1, 1, (value = null) => (value === null ? null : toNumeric(value))),
  split: taking(2, 2, (separator = null, text = null) => {
    const whole = toText(text);
    return whole === "" ? [] : whole.split(toText(separator));
  }),
  join: taking(2, MANY, (separator = null, ...lists) =>
    joined(
      lists.flatMap((list) => toList(list).map(toText)),
      toText(separator),
    ),
  ),
  replace: taking(3, 3, (text = null, search = null, by = null) =>
    joined(toText(text).split(toText(search)), toText(by)),
  ),
  substr: taking(3, 3, (text = null, offset = null, length = null) =>
    substr(toText(text), toInteger(offset), toInteger(length)),
  ),
  format: taking(1, MANY, (pattern = null, ...args) => format(toText(pattern), args)),
  chomp: taking(1, 1, (text = null) => toText(text).replace(/(\r?\n)+$/, "")),
  indent: taking(2, 2, (spaces = null, text = null) =>
    joined(toText(text).split("\n"), `\n${" ".repeat(Math.max(0, Math.min(toInteger(spaces), 1000)))}`),
  ),
  strrev: taking(1, 1, (text = null) => [...toText(text)].reverse().join("")),
  strlen: taking(1, 1, (text = null) => lengthOf(toText(text))),
  startswith: taking(2, 2, (text = null, prefix = null) => toText(text).startsWith(toText(prefix))),
  endswith: taking(2, 2, (text = null, suffix = null) => toText(text).endsWith(toText(suffix))),
  trim: taking(2, 2, (text = null, cutset = null) => {
    const characters = [...toText(text)];
    const cut = new Set(toText(cutset));
    const first = characters.findIndex((it) => !cut.has(it));
    return first < 0 ? "" : characters.slice(first, characters.findLastIndex((it) => !cut.has(it)) + 1).join("");
  }),
  trimprefix: taking(2, 2, (text = null, prefix = null) => {
    const [whole, start] = [toText(text), toText(prefix)];
    return whole.startsWith(start) ? whole.slice(start.length) : whole;
  }),
  trimsuffix: taking(2, 2, (text = null, suffix = null) => {
    const [whole, end] = [toText(text), toText(suffix)];
    return whole.endsWith(end) ? whole.slice(0, whole.length - end.length) : whole;
  }),
  formatlist: taking(1, MANY, (pattern = null, ...args) => {
    const lengths = args.filter(isList).map((list) => list.length);
    const length = lengths[0] ?? 1;
    if (lengths.some((it) => it !== length)) return refuse("all lists must have the same length");
    checkLength(length * toText(pattern).length);
    return Array.from({ length }, (_, i) => {
      const row = args.map((arg): Value => (isList(arg) ? (arg[i] ?? null) : arg));
      return (TEXT_FUNCTIONS.format as NonNullable<FunctionTable[string]>)([pattern, ...row]);
    });
  }),
  regex: taking(2, 2, (pattern = null, text = null) => {
    const compiled = regexpOf(pattern);
    const [first] = compiled.find(toText(text), 1);
    return first === undefined ? refuse("the pattern does not match the string") : captures(first, compiled.names);
  }),
  regexall: taking(2, 2, (pattern = null, text = null) => {
    const compiled = regexpOf(pattern);
    return compiled.find(toText(text), MATCHES_MAX).map((found) => captures(found, compiled.names));
  }),
  regex_replace: taking(3, 3, (text = null, pattern = null, by = null) => {
    const [whole, replacement, compiled] = [toText(text), toText(by), regexpOf(pattern)];
    // Between all characters there may be a match; each `$` stands for the whole text at most.
    checkLength((whole.length + 1) * replacement.replace(/\$\w*/g, "").length);
    checkLength(whole.length * replacement.split("$").length);
    return compiled.replaceAll(whole, replacement);
  }),
  urlencode: taking(1, 1, (text = null) =>
    encodeURIComponent(toText(text))
      .replace(/[!'()*]/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`)
      .replaceAll("%20", "+"),
  ),
  basename: taking(1, 1, (path = null) => {
    const text = toText(path);
    if (text === "") return ".";
    return text.replace(/\/+$/, "").replace(/^.*\//, "") || "/";
  }),
  dirname: taking(1, 1, (path = null) => {
    const text = toText(path);
    const folder = text.includes("/") ? text.replace(/[^/]*$/, "") : "";
    return cleaned(folder);
  }),
};

/** Characters, not UTF-16 units. */
export function lengthOf(text: string): number {
  return text.length - (text.match(/[\ud800-\udbff][\udc00-\udfff]/g)?.length ?? 0);
}

/** Counts characters, not UTF-16 units. A negative offset counts from the end; length -1 means to the end. */
function substr(text: string, offset: number, length: number): string {
  const characters = [...text];
  const start = offset < 0 ? Math.max(0, characters.length + offset) : offset;
  return characters.slice(start, length < 0 ? undefined : start + length).join("");
}

/** The verbs of Go's fmt that make sense here: %s %v %q %d %f %g %e %x %X %b %o %t %%, with flags, width, precision. */
function format(pattern: string, args: readonly Value[]): string {
  let [used, length] = [0, 0];
  const text = pattern.replace(
    /%([-+0 ]*)(\d*)(?:\.(\d+))?(.)/gsu,
    (_, flags: string, width: string, precision: string, verb: string) => {
      if (verb === "%") return "%";
      const value = args[used++];
      if (value === undefined) return refuse(`the format needs at least ${used} values, got ${args.length}`);
      const digits = precision === undefined ? undefined : Math.min(Number(precision), 100);
      const formatted = pad(formatVerb(verb, value, digits, flags), flags, Math.min(Number(width), 10_000), verb);
      length += formatted.length;
      checkLength(length);
      return formatted;
    },
  );
  if (used < args.length) return refuse(`the format uses ${used} values, got ${args.length}`);
  return text;
}

function formatVerb(verb: string, value: Value, precision: number | undefined, flags: string): string {
  const signed = (n: number, digits: string) => (n < 0 ? "-" : flags.includes("+") ? "+" : "") + digits;
  switch (verb) {
    case "s":
      return toText(value).slice(0, precision);
    case "v":
      return typeof value === "object" ? toJsonText(value) : toText(value);
    case "q":
      return JSON.stringify(toText(value));
    case "t":
      return toText(value);
    case "d":
      return wholeDigits(value, flags);
    case "f":
      return signed(toNumber(value), Math.abs(toNumber(value)).toFixed(precision ?? 6));
    case "e":
      return signed(toNumber(value), Math.abs(toNumber(value)).toExponential(precision ?? 6));
    case "g":
      return signed(toNumber(value), String(Math.abs(toNumber(value))));
    case "x":
    case "X": {
      const digits = typeof value === "number" ? Math.abs(toInteger(value)).toString(16) : hex(toText(value));
      return signed(typeof value === "number" ? value : 0, verb === "X" ? digits.toUpperCase() : digits);
    }
    case "b":
      return signed(toInteger(value), Math.abs(toInteger(value)).toString(2));
    case "o":
      return signed(toInteger(value), Math.abs(toInteger(value)).toString(8));
    default:
      return refuse(`unknown format verb "%${verb}"`);
  }
}

/** Every digit, of however large a number. */
function wholeDigits(value: Value, flags: string): string {
  toInteger(value);
  const digits = toText(toNumeric(value));
  return flags.includes("+") && !digits.startsWith("-") ? `+${digits}` : digits;
}

function hex(text: string): string {
  return [...new TextEncoder().encode(text)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

function pad(text: string, flags: string, width: number, verb: string): string {
  if (flags.includes("-")) return text.padEnd(width);
  if (!flags.includes("0") || "svqt".includes(verb)) return text.padStart(width);
  const sign = /^[+-]/.exec(text)?.[0] ?? "";
  return sign + text.slice(sign.length).padStart(width - sign.length, "0");
}

const MATCHES_MAX = 100_000;

function regexpOf(pattern: Value): Regexp {
  const compiled = compileRegexp(toText(pattern));
  return "error" in compiled ? refuse(compiled.error) : compiled;
}

/** Without groups the match, with names an object of them, else a list. */
function captures(found: readonly (string | null)[], names: readonly (string | undefined)[]): Value {
  const [whole = "", ...groups] = found;
  if (groups.length === 0) return whole;
  const named = names.flatMap((name, i) => (name === undefined ? [] : [[name, groups[i] ?? null] as const]));
  return named.length > 0 ? Object.fromEntries(named) : groups;
}

/** Without `.`, `..` that can be followed, and doubled or trailing slashes. */
function cleaned(path: string): string {
  const rooted = path.startsWith("/");
  const kept: string[] = [];
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    if (part !== "..") kept.push(part);
    else if (kept.length > 0 && kept.at(-1) !== "..") kept.pop();
    else if (!rooted) kept.push(part);
  }
  return (rooted ? "/" : "") + kept.join("/") || ".";
}
