// Failures for lack of descriptors, processes or memory.
import type { ChildProcess } from "node:child_process";

const EXHAUSTION = ["EMFILE", "ENFILE", "EAGAIN", "ENOMEM"];

/**
 * Wrap this around `spawn` and `fork`. Without descriptors, Node returns a child that has no streams and no `send`, and
 * emits "error" only after the caller has tripped over that. This throws instead, as Node does for ENOMEM. Other
 * failures, such as EAGAIN, leave a whole child that emits "error" and "close"; the "error" never goes unhandled.
 */
export function checkSpawn<T extends ChildProcess>(child: T): T {
  child.on("error", () => undefined);
  if (child.stdio !== undefined) return child;
  const error: NodeJS.ErrnoException = new Error(`cannot start ${child.spawnfile}: too many open files`);
  error.code = "EMFILE";
  throw error;
}

/** Whether the error or one of its causes is such a lack. It says nothing about the file or program, and may pass. */
export function isExhaustion(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return EXHAUSTION.includes((error as NodeJS.ErrnoException).code ?? "") || isExhaustion(error.cause);
}
