import type { Logger } from "@steppe/model";
import type { Logger as PinoLogger } from "pino";

/**
 * Logs a port, or the end of the start. A local cluster waits for these lines, so there no level omits them.
 * `logger` must be pino's own, not a wrapper.
 */
export function announce(logger: Logger, fields: object, message: string): void {
  const isAwaited = process.env.STEPPE_LOCAL_CLUSTER === "1";
  (isAwaited ? (logger as PinoLogger).child({}, { level: "info" }) : logger).info(fields, message);
}
