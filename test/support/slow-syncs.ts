// Slows a running process's syncs with strace, which works for any program and leaves its neighbours alone.
import { Process } from "./process.ts";

/** The system calls that wait for the disk. Steppe's journal is opened with `O_DSYNC`, so its writes do. */
export const SYNC_CALLS = { fsync: "fsync,fdatasync", journal: "pwrite64" } as const;

/** Delays each of `calls` in the process, until the result is disposed of. */
export async function slowSyncs(pid: number | undefined, calls: string, delayMs: number): Promise<AsyncDisposable> {
  const inject = `inject=${calls}:delay_enter=${delayMs}ms`;
  const args = ["-f", "-o", "/dev/null", "-e", `trace=${calls}`, "-e", inject, "-p", String(pid)];
  const strace = new Process("strace", "strace", args);
  await strace.line(({ msg }) => msg.includes("attached"));
  return { [Symbol.asyncDispose]: () => strace.stop() };
}
