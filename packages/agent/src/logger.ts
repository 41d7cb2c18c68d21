import { escapeInvisible } from "@steppe/model/text";
import pino, { type Logger, type LoggerOptions } from "pino";
import type { LogLevel } from "./config/index.ts";

/** What the language and `assert` throw at a mistake in the code. */
const BUGS: readonly unknown[] = ["TypeError", "RangeError", "ReferenceError", "AssertionError"];

/**
 * Pretty on a terminal, JSON lines otherwise. No logged text can start a line or control a terminal.
 *
 * Errors are printed with their chain of causes. A line below the level `error` reports a failure that the code expects
 * and handles, so it has a stack trace only for a bug. At the log level `trace`, every error has one.
 */
export async function createLogger(level: LogLevel, json: boolean): Promise<Logger> {
  const isPretty = !json && process.stdout.isTTY;
  const options: LoggerOptions = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label) => ({ level: label }) },
    serializers: { err: serialized, error: serialized },
    hooks: {
      logMethod([fields, ...rest], write, rank) {
        const isBrief = rank < (this.levels.values.error ?? 0) && this.level !== "trace" && isObject(fields);
        Reflect.apply(write, this, [
          isBrief ? mapValues(fields, (it) => withoutStacks(serialized(it))) : fields,
          ...rest,
        ]);
      },
      // pino-pretty undoes JSON's escapes, so its input needs them twice.
      streamWrite: (line) =>
        `${isPretty ? JSON.stringify(JSON.parse(line, escaped)) : escapeInvisible(line.trimEnd())}\n`,
    },
  };
  if (!isPretty) return pino(options);
  // Not `pino.transport`: it looks for its modules in node_modules, which the bundled command does not have.
  const { default: pretty } = await import("pino-pretty");
  return pino(options, pretty({ translateTime: "SYS:HH:MM:ss.l", sync: true }));
}

function serialized(value: unknown): unknown {
  return value instanceof Error ? pino.stdSerializers.errWithCause(value) : value;
}

function withoutStacks(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutStacks);
  if (!isObject(value) || !("stack" in value) || BUGS.includes(value.type)) return value;
  return mapValues({ ...value, stack: undefined }, withoutStacks);
}

/** A reviver for `JSON.parse`. The frames of a stack trace keep their own lines, which are indented. */
function escaped(key: string, value: unknown): unknown {
  if (typeof value === "string")
    return (key === "stack" ? value.split(/\n(?= {4}at )/) : [value]).map(escapeInvisible).join("\n");
  if (!isObject(value) || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, it]) => [escapeInvisible(name), it]));
}

function mapValues(fields: object, change: (value: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(value)]));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
