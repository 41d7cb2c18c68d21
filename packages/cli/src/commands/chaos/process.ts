// What the chaos commands have in common as processes: progress, signals and exit codes.
import { constants } from "node:os";

export const EXIT_CODES = { passed: 0, error: 1, violated: 3 } as const;

export function log(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Aborts with the exit code that a shell gives for the signal. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  // A closed terminal or pipe must not keep faults from being undone.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // Not `once`: npm and `timeout` pass on a signal that the whole process group has already received.
    process.on(name, () => {
      log("Interrupted: cleaning up and writing the report");
      controller.abort(128 + constants.signals[name]);
    });
  }
  return controller.signal;
}

/** The cluster's warnings are lines of the run's progress, without Node's PID and its advice on tracing. */
export function logWarnings(): void {
  process.removeAllListeners("warning").on("warning", ({ name, message }) => {
    if (name !== "ExperimentalWarning") log(`Warning: ${message}`);
  });
}
