// The Sprig library, which consul-template offers with the prefix `sprig_`. Each function takes what is piped to it last.
import { posix } from "node:path";
import { textOf } from "../functions/arguments.ts";
import { type Functions, goString, isTrue, kindOf, typeName } from "../index.ts";
import { LISTS, MAPS } from "./collections.ts";
import { CRYPTO, ENCODINGS } from "./encodings.ts";
import { NUMBERS } from "./numbers.ts";
import { TEXTS } from "./texts.ts";
import { timeFunctions } from "./times.ts";
import { URLS, VERSIONS } from "./versions-and-urls.ts";

export { durationValue, timeValue, zonedDateFunctions } from "./times.ts";

const GO_KINDS: ReadonlyMap<string, string> = new Map([
  ["list", "slice"],
  ["float", "float64"],
  ["nil", "invalid"],
]);

const goKind = (value: unknown): string => GO_KINDS.get(kindOf(value)) ?? kindOf(value);

const CHOICES: Functions = {
  all: (...items) => items.every(isTrue),
  any: (...items) => items.some(isTrue),
  coalesce: (...items) => items.find(isTrue),
  default: (other, value) => (isTrue(value) ? value : other),
  empty: (value) => !isTrue(value),
  fail: (message) => {
    throw new Error(textOf(message));
  },
  hello: () => "Hello!",
  kindIs: (kind, value) => goKind(value) === kind,
  kindOf: goKind,
  ternary: (yes, no, condition) => (isTrue(condition) ? yes : no),
  toString: goString,
  typeIs: (type, value) => typeName(value) === type,
  typeIsLike: (type, value) => typeName(value) === type,
  typeOf: typeName,
};

const clean = (path: string): string => posix.normalize(path).replace(/(?<=.)\/$/, "");

const PATHS: Functions = {
  base: (path) => posix.basename(textOf(path)) || (path === "" ? "." : "/"),
  clean: (path) => clean(textOf(path)),
  dir: (path) => clean(textOf(path).replace(/[^/]*$/, "")),
  ext: (path) => /\.[^./]*$/.exec(textOf(path))?.[0] ?? "",
  isAbs: (path) => posix.isAbsolute(textOf(path)),
};

/** Here every function but `fromJson` fails on a bad argument, so these are the same as the ones without `must`. */
const WITH_MUST =
  `append chunk compact dateModify deepCopy first fromJson has initial last merge mergeOverwrite prepend push regexFind
  regexFindAll regexMatch regexReplaceAll regexReplaceAllLiteral regexSplit rest reverse slice toDate toJson toPrettyJson
  toRawJson uniq without`.split(/\s+/);

export function sprigFunctions(wallNs: () => number): Functions {
  const groups = [
    TEXTS,
    ENCODINGS,
    CRYPTO,
    LISTS,
    MAPS,
    NUMBERS,
    CHOICES,
    PATHS,
    URLS,
    VERSIONS,
    timeFunctions(wallNs),
  ];
  const all = groups.flatMap((it) => Object.entries(it));
  const prefixed = (prefix: string, entries: typeof all) =>
    entries.map(([name, made]) => [`${prefix}${name[0]?.toUpperCase()}${name.slice(1)}`, made] as const);
  const strict = all.filter(([name]) => WITH_MUST.includes(name));
  const lenient = (text: unknown): unknown => {
    try {
      return ENCODINGS.fromJson?.(text);
    } catch {
      return undefined;
    }
  };
  const named = [
    ...all,
    ["fromJson", lenient] as const,
    ...prefixed("must", strict),
    ...prefixed("os", Object.entries(PATHS)),
  ];
  return Object.fromEntries(named.map(([name, made]) => [`sprig_${name}`, made]));
}
