import { BUILTINS } from "./builtins.ts";
import type { Functions } from "./errors.ts";
import { evaluate } from "./evaluate.ts";
import { parse } from "./parse.ts";

export interface TemplateOptions {
  /** Beside those of Go, and stronger. */
  readonly functions?: Functions;
  /** Default `{{`. */
  readonly leftDelimiter?: string;
  /** Default `}}`. */
  readonly rightDelimiter?: string;
  /** Fail where a map lacks a key, rather than go on without a value; default false. */
  readonly failsOnMissingKey?: boolean;
  /** Whether `.key` gives a `GoMap`'s zero value for a missing key, as `index` always does; default true. */
  readonly zeroForMissingKey?: boolean;
  /** The user's own template, which may take any time and memory; default false. */
  readonly isTrusted?: boolean;
}

export interface Template {
  /** Throws `TemplateError`. */
  render(data: unknown): string;
}

/** Throws `TemplateError`. */
export function parseTemplate(source: string, options: TemplateOptions = {}): Template {
  const functions: Functions = { ...BUILTINS, ...options.functions };
  const parsed = parse(source, {
    left: options.leftDelimiter || "{{",
    right: options.rightDelimiter || "}}",
    isFunction: (name) => Object.hasOwn(functions, name),
  });
  const { failsOnMissingKey = false, zeroForMissingKey = true, isTrusted = false } = options;
  const surroundings = { parsed, functions, failsOnMissingKey, zeroForMissingKey, isTrusted };
  return { render: (data) => evaluate(surroundings, data) };
}
