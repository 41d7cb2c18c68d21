// The `agent.*` methods, which report on this agent's process. Calls come from this agent's HTTP API, or are forwarded
// by servers.
import { formatTime, own, quote, SteppeError } from "@steppe/model";
import { escapeInvisible } from "@steppe/model/text";
import type { AgentControls, LogLevel, LogLine } from "./deps.ts";

export type AgentArguments = Readonly<Record<string, unknown>>;

type Method = (controls: AgentControls, args: AgentArguments, signal: AbortSignal) => AsyncIterable<Uint8Array>;

const METHODS: Readonly<Record<string, Method>> = {
  "agent.monitor": monitor,
  "agent.host": async function* (controls) {
    checkDebug(controls);
    yield Buffer.from(JSON.stringify(await controls.host()));
  },
  "agent.metrics": async function* (controls) {
    yield Buffer.from(JSON.stringify(await controls.metrics()));
  },
  "agent.cmdline": async function* (controls) {
    checkDebug(controls);
    yield Buffer.from(controls.commandLine);
  },
  "agent.profile": async function* (controls, { kind, seconds }, signal) {
    checkDebug(controls);
    yield Buffer.from(await controls.profile(kind === "cpu" ? "cpu" : "heap", Number(seconds) || 1, signal));
  },
};

/** Runs a method and streams its response. A refusal throws `SteppeError`, at once or in place of the first chunk. */
export function answerOfAgent(
  controls: AgentControls,
  method: string,
  args: AgentArguments,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const answer = own(METHODS, method);
  if (answer === undefined) throw new SteppeError("refused", `Unknown rpc method: ${quote(method)}`);
  return answer(controls, args, signal);
}

function monitor(controls: AgentControls, args: AgentArguments, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const level = LEVELS.find((it) => it === args.level) ?? "info";
  return logChunks(controls, level, args.json === true, signal);
}

const LEVELS: readonly LogLevel[] = ["trace", "debug", "info", "warn", "error"];

function checkDebug({ debug }: AgentControls): void {
  if (!debug) throw new SteppeError("permission-denied", "Permission denied");
}

/**
 * Streams the agent's new log lines. The first chunk is empty and signals that the stream has started, because the
 * first line may take a long time.
 */
async function* logChunks(
  controls: Pick<AgentControls, "monitor">,
  level: LogLevel,
  isJson: boolean,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  const lines = controls.monitor(level, signal)[Symbol.asyncIterator]();
  // Subscribe before yielding the empty chunk, so that no line is missed once the client sees the stream start.
  const first = lines.next();
  try {
    yield new Uint8Array(0);
    for (let next = await first; next.done !== true; next = await lines.next()) {
      yield Buffer.from(logText(next.value, isJson));
    }
  } finally {
    // Not awaited: an iterator that is waiting for a line returns only at the next line, or when the signal aborts.
    void lines.return?.();
  }
}

/** Formats a log line for the monitor, including the newline. No logged text can start a line or control a terminal. */
function logText(line: LogLine, isJson: boolean): string {
  return `${escapeInvisible(isJson ? jsonLine(line) : textLine(line))}\n`;
}

function jsonLine({ time, level, message, fields }: LogLine): string {
  const head = { "@level": level, "@message": message, "@timestamp": formatTime(time) };
  return JSON.stringify({ ...head, ...fields });
}

function textLine({ time, level, message, fields }: LogLine): string {
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${valueText(value)}`);
  const shown = `[${level.toUpperCase()}]`.padEnd(7);
  return `${formatTime(time)} ${shown} ${message}${pairs.length === 0 ? "" : `: ${pairs.join(" ")}`}`;
}

function valueText(value: unknown): string {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text === undefined || /[\s"=]/.test(text) ? JSON.stringify(text ?? null) : text;
}
