import pino, { type Logger } from "pino";
import type { LogLevel } from "./config/index.ts";

/** Pretty on a terminal, JSON lines otherwise. Errors are printed with their chain of causes. */
export async function createLogger(level: LogLevel, json: boolean): Promise<Logger> {
  const options = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    serializers: { err: pino.stdSerializers.errWithCause, error: pino.stdSerializers.errWithCause },
  };
  if (json || !process.stdout.isTTY) return pino(options);
  // Not `pino.transport`: it looks for its modules in node_modules, which the bundled command does not have.
  const { default: pretty } = await import("pino-pretty");
  return pino(options, pretty({ translateTime: "SYS:HH:MM:ss.l", sync: true }));
}
