import type { ChildProcess } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";

export interface ChildProcesses extends Disposable {
  /** Those that still run, and have this text in an argument. */
  running(text: string): ChildProcess[];
}

/** The processes that this one starts from now on, and none that earlier tests have left. Needs neither /proc nor `ps`. */
export function watchChildProcesses(): ChildProcesses {
  const children: ChildProcess[] = [];
  const add = (message: unknown) => void children.push((message as { readonly process: ChildProcess }).process);
  subscribe("child_process", add);
  return {
    running: (text) =>
      children.filter(
        ({ exitCode, signalCode, spawnargs }) =>
          exitCode === null && signalCode === null && spawnargs.some((it) => it.includes(text)),
      ),
    [Symbol.dispose]: () => void unsubscribe("child_process", add),
  };
}
