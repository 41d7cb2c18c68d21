// Stands for a test in another language that has started a cluster with `up -end-with`.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";

export interface Caller {
  readonly flags: readonly string[];
  /** With SIGKILL. */
  kill(): Promise<void>;
}

export function startCaller(): Caller {
  const child = spawn("sleep", ["600"]);
  const exited = once(child, "exit");
  const kill = async (): Promise<void> => {
    child.kill("SIGKILL");
    await exited;
  };
  onTestFinished(kill);
  return { flags: ["-end-with", String(child.pid)], kill };
}
