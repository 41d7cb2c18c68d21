// The parameters of operations on a cluster, such as `crash` or `degrade`: how each is written on a command line, and
// which values it may have in JSON.
import { formatDuration, parseDuration } from "../duration.ts";

export type Value = string | number | boolean;

export interface Parameter {
  /** The parameter's name in JSON. */
  readonly field: string;
  /** The command-line flag, without the dash; undefined for a positional parameter. */
  readonly flag?: string;
  readonly type: keyof typeof VALUE_TYPES;
  readonly isRequired?: boolean;
  readonly default?: Value;
  /** The values that random faults choose from. The default depends on `type`. */
  readonly draws?: readonly (Value | undefined)[];
  readonly help: string;
}

interface ValueType {
  /** Represents the value in help text. */
  readonly placeholder: string;
  /** Completes the error message "FIELD must be …". */
  readonly expected: string;
  /** Replaces `expected` in command-line errors, for types whose syntax there differs from JSON. */
  readonly expectedText?: string;
  accepts(value: unknown): boolean;
  /** A JSON Schema for the values that `accepts` allows. */
  readonly schema: Readonly<Record<string, unknown>>;
  /** For invalid text, returns a value that `accepts` rejects. */
  parse(text: string): unknown;
  format(value: Value): string;
}

const LATENCY_MAX_MS = 60_000;
const OFFSET_MAX_MS = 10 * 365 * 86_400_000;
const NUMBER = /^\d+(\.\d+)?$/;

export const VALUE_TYPES: Readonly<
  Record<"name" | "switch" | "latency" | "offset" | "share" | "count" | "path" | "glob", ValueType>
> = {
  name: {
    placeholder: "NAME",
    expected: "a region or part, such as eu or eu/server-1",
    accepts: (value) => typeof value === "string" && value !== "",
    schema: { type: "string", minLength: 1 },
    parse: (text) => text,
    format: String,
  },
  switch: {
    placeholder: "",
    expected: "true or false",
    accepts: (value) => typeof value === "boolean",
    schema: { type: "boolean" },
    parse: (text) => (/^(1|0|t|f|true|false)$/i.test(text) ? /^[1t]/i.test(text) : undefined),
    format: String,
  },
  latency: {
    placeholder: "80ms",
    expected: `a number from 0 to ${LATENCY_MAX_MS}`,
    expectedText: "a duration such as 80ms, at most 1m",
    accepts: (value) => isBetween(value, 0, LATENCY_MAX_MS),
    schema: { type: "number", minimum: 0, maximum: LATENCY_MAX_MS },
    parse: (text) => (NUMBER.test(text) ? Number(text) : parseDuration(text)),
    format: (ms) => formatDuration(Number(ms)),
  },
  offset: {
    placeholder: "90s",
    expected: "a number of milliseconds other than 0, at most ten years either way",
    expectedText: "a duration such as 90s or -2h, other than 0 and at most ten years either way",
    accepts: (value) => value !== 0 && isBetween(value, -OFFSET_MAX_MS, OFFSET_MAX_MS),
    schema: { type: "number", minimum: -OFFSET_MAX_MS, maximum: OFFSET_MAX_MS, not: { const: 0 } },
    parse: parseDuration,
    format: (ms) => formatDuration(Number(ms)),
  },
  share: {
    placeholder: "5%",
    expected: "a number from 0 to 1",
    expectedText: "a percentage such as 5%",
    accepts: (value) => isBetween(value, 0, 1),
    schema: { type: "number", minimum: 0, maximum: 1 },
    parse: (text) => (text.endsWith("%") ? parseNumber(text.slice(0, -1)) / 100 : parseNumber(text)),
    format: (share) => `${Number((Number(share) * 100).toFixed(6))}%`,
  },
  count: {
    placeholder: "N",
    expected: "a whole number of at least 1",
    accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 1,
    schema: { type: "integer", minimum: 1 },
    parse: parseNumber,
    format: String,
  },
  path: {
    placeholder: "PREFIX",
    expected: "a URL path prefix, such as /v1/job/",
    accepts: (value) => typeof value === "string" && /^\/\S*$/.test(value),
    schema: { type: "string", pattern: "^/\\S*$" },
    parse: (text) => text,
    format: String,
  },
  glob: {
    placeholder: "GLOB",
    expected: "a pattern without spaces, such as *.wal or data/**",
    accepts: (value) => typeof value === "string" && /^\S+$/.test(value),
    schema: { type: "string", pattern: "^\\S+$" },
    // Strip quotes: no shell parses a scenario step, but people quote globs as if one did.
    parse: (text) => text.replace(/^(['"])(.*)\1$/, "$2"),
    format: String,
  },
};

function parseNumber(text: string): number {
  return NUMBER.test(text) ? Number(text) : Number.NaN;
}

function isBetween(value: unknown, min: number, max: number): boolean {
  return typeof value === "number" && value >= min && value <= max;
}
