import { randomInt } from "node:crypto";
import { bufferOf, textOf, wholeOf } from "../functions/arguments.ts";
import { countOf, regexp, replaced, titled, trimmed, withoutPrefix, withoutSuffix } from "../functions/general.ts";
import { type Functions, goQuote, goString, textOfBytes } from "../index.ts";

const numberOf = (value: unknown): number => Number(wholeOf(value));
const trimAll = (marks: unknown, text: unknown): string => trimmed(textOf(text), textOf(marks));
const replaceAll = (pattern: unknown, text: unknown, to: string): string =>
  regexp(textOf(pattern)).replaceAll(textOf(text), to);

export const TEXTS: Functions = {
  abbrev: (width, text) => shortened(textOf(text), 0, numberOf(width)),
  abbrevboth: (from, width, text) => shortened(textOf(text), numberOf(from), numberOf(width)),
  camelcase: (text) => textOf(text).replace(/(?:^|(?<=[^-_\s])[-_\s])(\p{L})/gu, (_, it: string) => it.toUpperCase()),
  cat: (...parts) => quoted(parts, (text) => text),
  contains: (part, text) => textOf(text).includes(textOf(part)),
  hasPrefix: (prefix, text) => textOf(text).startsWith(textOf(prefix)),
  hasSuffix: (suffix, text) => textOf(text).endsWith(textOf(suffix)),
  indent: (spaces, text) => indented(spaces, text),
  initials: (text) => textOf(text).replace(/\s*(\S)\S*\s*/gu, "$1"),
  kebabcase: (text) => wordsOf(text).join("-").toLowerCase(),
  lower: (text) => textOf(text).toLowerCase(),
  nindent: (spaces, text) => `\n${indented(spaces, text)}`,
  nospace: (text) => textOf(text).replace(/\s/g, ""),
  plural: (one, many, count) => (wholeOf(count) === 1n ? one : many),
  quote: (...parts) => quoted(parts, goQuote),
  repeat: (count, text) => textOf(text).repeat(countOf(wholeOf(count))),
  replace: replaced,
  shuffle: (text) => {
    const letters = [...textOf(text)];
    return letters.map(() => "").reduce((all) => all + letters.splice(randomInt(letters.length), 1), "");
  },
  snakecase: (text) => wordsOf(text).join("_").toLowerCase(),
  squote: (...parts) => quoted(parts, (text) => `'${text}'`),
  substr: (from, to, text) => cut(text, Math.max(0, numberOf(from)), numberOf(to) < 0 ? undefined : numberOf(to)),
  swapcase: (text) =>
    textOf(text).replace(/\p{L}/gu, (it) => (/\p{Ll}/u.test(it) ? it.toUpperCase() : it.toLowerCase())),
  title: (text) => titled(textOf(text)),
  trim: (text) => textOf(text).trim(),
  trimAll,
  trimall: trimAll,
  trimPrefix: (prefix, text) => withoutPrefix(textOf(text), textOf(prefix)),
  trimSuffix: (suffix, text) => withoutSuffix(textOf(text), textOf(suffix)),
  trunc: (length, text) => (numberOf(length) < 0 ? cut(text, numberOf(length)) : cut(text, 0, numberOf(length))),
  untitle: (text) => textOf(text).replace(/(?<=^|\s)\p{Lu}/gu, (letter) => letter.toLowerCase()),
  upper: (text) => textOf(text).toUpperCase(),
  wrap: (width, text) => wrapped(textOf(text), numberOf(width), "\n", false),
  wrapWith: (width, separator, text) => wrapped(textOf(text), numberOf(width), textOf(separator) || "\n", true),
  regexFind: (pattern, text) => matchesOf(pattern, text, 1)[0] ?? "",
  regexFindAll: (pattern, text, most) => matchesOf(pattern, text, numberOf(most)),
  regexMatch: (pattern, text) => regexp(textOf(pattern)).matches(textOf(text)),
  regexQuoteMeta: (text) => textOf(text).replace(/[\\.+*?()|[\]{}^$]/g, "\\$&"),
  regexReplaceAll: (pattern, text, to) => replaceAll(pattern, text, textOf(to)),
  regexReplaceAllLiteral: (pattern, text, to) => replaceAll(pattern, text, textOf(to).replaceAll("$", "$$$$")),
  regexSplit: (pattern, text, most) => regexp(textOf(pattern)).split(textOf(text), numberOf(most)),
};

/** The first so many; below 0, all. */
function matchesOf(pattern: unknown, text: unknown, most: number): string[] {
  const found = regexp(textOf(pattern)).find(textOf(text), most < 0 ? Number.POSITIVE_INFINITY : most);
  return found.map(([whole]) => whole ?? "");
}

/** By bytes, as Go does. */
function cut(text: unknown, from: number, to?: number): string {
  return textOfBytes(bufferOf(text).subarray(from, to));
}

function indented(spaces: unknown, text: unknown): string {
  const margin = " ".repeat(countOf(wholeOf(spaces)));
  return margin + textOf(text).replaceAll("\n", `\n${margin}`);
}

function quoted(parts: readonly unknown[], quote: (text: string) => string): string {
  return parts.flatMap((it) => (it === undefined ? [] : quote(goString(it)))).join(" ");
}

function wordsOf(text: unknown): string[] {
  return textOf(text).match(/\p{Lu}+(?!\p{Ll})|\p{Lu}?\p{Ll}+|\p{N}+/gu) ?? [];
}

/** To `width` with the dots, which stand for what is left out before `from` and at the end. */
function shortened(text: string, from: number, width: number): string {
  if (text.length <= width || width < (from > 0 ? 7 : 4)) return text;
  const start = Math.min(from, text.length - width + 3);
  return start <= 4 ? `${text.slice(0, width - 3)}...` : `...${shortened(text.slice(start), 0, width - 3)}`;
}

function wrapped(text: string, wanted: number, separator: string, breaksWords: boolean): string {
  const width = Math.max(1, wanted);
  const lines: string[] = [];
  let rest = text;
  while (rest.length > width) {
    const space = rest.lastIndexOf(" ", width);
    const end = space >= 0 ? space : breaksWords ? width : rest.indexOf(" ");
    if (end < 0) break;
    if (end > 0) lines.push(rest.slice(0, end));
    rest = rest.slice(rest[end] === " " ? end + 1 : end);
  }
  return [...lines, rest].join(separator);
}
