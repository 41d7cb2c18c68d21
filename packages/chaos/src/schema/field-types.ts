// The types of a scenario's options: how each is validated, and how it is read from and written to a file.

import {
  formatDuration,
  formatOperation,
  MOUNT_MODES,
  type Operation,
  parseDuration,
  readChoices,
  VALUE_TYPES,
} from "@steppe/cluster";
import { didYouMean } from "@steppe/model/did-you-mean";

export interface FieldType {
  /** Completes "NAME must be …". */
  readonly expected: string;
  accepts(value: unknown): boolean;
  /** Convert from and to the value in a file, where that differs from the library's. */
  read?(written: unknown): unknown;
  write?(value: unknown): unknown;
}

/** An option's property in the library, and its type. */
export type Field<Property = string> = readonly [property: Property, type: FieldType];
/** By the option's name in a file. */
export type Fields = Readonly<Record<string, Field>>;

const DAY_MS = 86_400_000;

export const TEXT: FieldType = {
  expected: "a non-empty string",
  accepts: (it) => typeof it === "string" && it.trim() !== "",
};
export const TEXTS: FieldType = {
  expected: "a list of strings",
  accepts: (it) => Array.isArray(it) && it.every(TEXT.accepts),
};
export const PATHS: FieldType = {
  expected: "a path, or a list of paths",
  accepts: (it) => TEXT.accepts(it) || TEXTS.accepts(it),
};
export const REGION_BY_SERVICE: FieldType = choices("a region for each service, such as db=eu", () => true);
export const MODE_BY_MOUNT: FieldType = choices(
  `one of ${MOUNT_MODES.join(", ")} for each mount, such as ./data=copy`,
  (it) => MOUNT_MODES.some((mode) => mode === it),
);
export const SWITCH: FieldType = { expected: "true or false", accepts: (it) => typeof it === "boolean" };
export const OBJECT: FieldType = { expected: "an object", accepts: isObject };
export const COUNT: FieldType = {
  expected: "a whole number",
  accepts: (it) => Number.isSafeInteger(it) && Number(it) >= 0,
  read: (it) => (typeof it === "string" && /^\d+$/.test(it) ? Number(it) : it),
};
export const MEGABYTES: FieldType = {
  expected: 'a size such as "256MB"',
  accepts: COUNT.accepts,
  read: (it) => Number(/^(\d+)([mg](i?b)?)?$/i.exec(String(it))?.[1]) * (/g/i.test(String(it)) ? 1024 : 1),
  write: (it) => `${it}MB`,
};
export const TIME: FieldType = {
  expected: 'a duration such as "5s", at most 24h',
  accepts: (it) => typeof it === "number" && it >= 0 && it <= DAY_MS,
  read: (it) => parseDuration(String(it)),
  write: formatDuration,
};
export const SPAN: FieldType = {
  ...TIME,
  expected: 'a duration such as "5s", above 0 and at most 24h',
  accepts: (it) => TIME.accepts(it) && it !== 0,
};
/** A time of the run, or its end: after the last fault has been undone. */
export const MOMENT: FieldType = {
  expected: `${TIME.expected}, or "end"`,
  accepts: (it) => it === Infinity || TIME.accepts(it),
  read: (it) => (it === "end" ? Infinity : TIME.read?.(it)),
  write: (it) => (it === Infinity ? "end" : TIME.write?.(it)),
};
export const RATE: FieldType = {
  expected: "a number of operations per second, at least 0.01",
  accepts: (it) => typeof it === "number" && it >= 0.01,
  read: (it) => it,
};
export const EXIT_CODES: FieldType = {
  expected: "a list of exit codes from 1 to 255",
  accepts: (it) => Array.isArray(it) && it.every((code) => Number.isInteger(code) && code >= 1 && code <= 255),
};
/** In the library, it may also be a function. */
export const COMMAND: FieldType = {
  expected: "a command",
  accepts: (it) => TEXT.accepts(it) || typeof it === "function",
};
export const SHARE: FieldType = {
  expected: 'a percentage such as "99.5%", or a fraction such as 0.995',
  accepts: VALUE_TYPES.share.accepts,
  read: (it) => VALUE_TYPES.share.parse(String(it)),
  write: VALUE_TYPES.share.format,
};
export const VARIABLES: FieldType = {
  expected: "an object with a value for each variable",
  accepts: (it) => isObject(it) && Object.values(it).every((value) => typeof value === "string"),
  read: (it) => isObject(it) && Object.fromEntries(Object.entries(it).map(([name, value]) => [name, asFlag(value)])),
};
export const OPERATION: FieldType = {
  expected: 'an operation such as "crash eu"',
  accepts: (it) => TEXT.accepts(it) || isObject(it),
  write: (it) => formatOperation(it as Operation),
};

/** Converts the options of a file or command line to properties. `errorFor` makes the error for a bad value. */
export function readFields(
  fields: Fields,
  written: (name: string) => unknown,
  errorFor: (name: string, problem: string) => Error,
): object {
  const entries = Object.entries(fields).flatMap(([name, [property, type]]) => {
    const given = written(name);
    if (given === undefined) return [];
    const value = type.read ? type.read(given) : given;
    if (!type.accepts(value)) throw errorFor(name, `must be ${type.expected}, got ${JSON.stringify(given)}`);
    return [[property, value]];
  });
  return Object.fromEntries(entries);
}

/** Rejects bad values and unknown properties: a misspelled limit would let every test pass. */
export function checkFields(fields: Fields, given: object, others: readonly string[] = []): void {
  const types = new Map(Object.values(fields));
  for (const [property, value] of Object.entries(given)) {
    if (value === undefined || property === "origin" || others.includes(property)) continue;
    const type = types.get(property);
    if (type === undefined) {
      const known = [...types.keys(), ...others];
      throw new Error(`unknown option ${property}: expected one of ${known.join(", ")}${didYouMean(property, known)}`);
    }
    const expected = type.expected
      .replace('a duration such as "5s"', "milliseconds")
      .replace(/"unlimited"|"end"/, "Infinity");
    if (!type.accepts(value)) throw new Error(`${property} must be ${expected}, got ${JSON.stringify(value)}`);
  }
}

export function oneOf(choices: readonly string[]): FieldType {
  return { expected: `one of ${choices.join(", ")}`, accepts: (it) => choices.some((choice) => choice === it) };
}

export function orUnlimited(type: FieldType): FieldType {
  return {
    expected: `${type.expected}, or "unlimited"`,
    accepts: (it) => it === Infinity || type.accepts(it),
    read: (it) => (it === "unlimited" ? Infinity : type.read?.(it)),
    write: (it) => (it === Infinity ? "unlimited" : (type.write?.(it) ?? it)),
  };
}

function asFlag(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** A map, which may also be written as its flag is: `us,db=eu`. */
function choices(expected: string, accepts: (value: string) => boolean): FieldType {
  return {
    expected,
    accepts: (it) => isObject(it) && Object.values(it).every((value) => typeof value === "string" && accepts(value)),
    read(it) {
      const items = typeof it === "string" ? it.split(",").map((item) => item.trim()) : it;
      return Array.isArray(items) ? readChoices(items.map(String)) : it;
    },
  };
}
