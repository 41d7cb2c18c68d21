// Progress output, signal handling and exit codes of the chaos commands.
import { constants } from "node:os";

export const EXIT_CODES = { passed: 0, error: 1, violated: 3 } as const;

export function log(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Aborts when the process is interrupted. The abort reason is the exit code: 128 plus the signal number. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  // A closed terminal or pipe must not keep faults from being undone.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // Not `once`, because a signal can arrive twice: npm and `timeout` pass on a signal that the whole process group
    // has already received.
    process.on(name, () => {
      log("Interrupted: cleaning up and writing the report");
      controller.abort(128 + constants.signals[name]);
    });
  }
  return controller.signal;
}

/** Prints process warnings as progress lines, without the PID and tracing hint that Node adds. */
export function logWarnings(): void {
  process.removeAllListeners("warning").on("warning", ({ name, message }) => {
    if (name !== "ExperimentalWarning") log(`Warning: ${message}`);
  });
}
