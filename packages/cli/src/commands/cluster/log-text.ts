// A log line for people. Every text in it may come from a user, so none can start a line or control the terminal.
import type { ProcessLine } from "@steppe/cluster";
import { escapeInvisible } from "@steppe/model/text";
import { styled } from "../../output/print.ts";

const LEVEL_COLORS = new Map<unknown, Parameters<typeof styled>[0]>([
  ["info", "green"],
  ["warn", "yellow"],
  ["error", "red"],
  ["fatal", "red"],
]);

interface LoggedError {
  readonly type: string;
  readonly message: string;
  readonly stack?: unknown;
  readonly cause?: unknown;
  readonly aggregateErrors?: unknown;
}

/** One line, followed by the indented frames of any stack trace. `width` is that of the longest process ID. */
export function logText({ time, level, process, msg, ...fields }: ProcessLine, width: number): string {
  const pairs = Object.entries(fields).map(
    ([name, value]) => `${styled("dim", `${escapeInvisible(name)}=`)}${valueText(value)}`,
  );
  const head = [
    styled("dim", clockTime(time).padEnd(12)),
    styled("cyan", escapeInvisible(process).padEnd(width)),
    styled(LEVEL_COLORS.get(level) ?? "dim", escapeInvisible(String(level ?? "").toUpperCase()).padEnd(5)),
    escapeInvisible(msg),
  ];
  const frames = Object.values(fields).flatMap(errorsOf).flatMap(framesOf);
  return [[...head, ...pairs].join(" "), ...frames.map((it) => styled("dim", escapeInvisible(it)))].join("\n");
}

/** In the local time zone. */
function clockTime(time: unknown): string {
  const date = new Date(String(time));
  if (Number.isNaN(date.getTime())) return "";
  return `${date.toTimeString().slice(0, 8)}.${String(date.getMilliseconds()).padStart(3, "0")}`;
}

/** Quoted unless it is one plain word, so that a value cannot pass for further fields. */
function valueText(value: unknown): string {
  const errors = errorsOf(value);
  const shown = errors.length === 0 ? value : [...new Set(errors.map((it) => it.message || it.type))].join(": ");
  return escapeInvisible(typeof shown === "string" && /^[^\s"=\\]+$/.test(shown) ? shown : JSON.stringify(shown));
}

/** An error as pino serializes it, followed by its causes. Empty for any other value. */
function errorsOf(value: unknown): LoggedError[] {
  const error = value as LoggedError | null | undefined;
  if (typeof error?.type !== "string" || typeof error.message !== "string") return [];
  return [error, ...[error.aggregateErrors, error.cause].flat().flatMap(errorsOf)];
}

function framesOf({ type, stack }: LoggedError): string[] {
  const frames = String(stack)
    .split("\n")
    .filter((it) => it.startsWith("    at "));
  return frames.length === 0 ? [] : [`  ${type}`, ...frames];
}
