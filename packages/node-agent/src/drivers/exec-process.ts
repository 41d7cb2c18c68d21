// Runs an additional command in a task's directory and with its environment.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { checkSpawn } from "@steppe/runtime/spawn";
import { pinInside } from "../inside-dir.ts";
import type { ExecProcess, TaskContext } from "./driver.ts";
import { startOnTerminal } from "./terminal.ts";

export function execProcess(context: TaskContext, command: string, args: readonly string[], tty: boolean): ExecProcess {
  using taskDir = pinInside(context.taskDir, context.taskDir);
  const options = { cwd: taskDir.handle, env: context.env, detached: true } as const;
  if (!tty) return { ...asExecProcess(checkSpawn(spawn(command, args, options))), resize: () => undefined };
  const terminal = startOnTerminal(command, args, options);
  return { ...asExecProcess(terminal.child), resize: terminal.resize };
}

function asExecProcess(child: ChildProcessWithoutNullStreams): Omit<ExecProcess, "resize"> {
  const exited = new Promise<{ exitCode: number }>((resolve) => {
    child.once("error", () => resolve({ exitCode: 127 }));
    child.once("close", (code) => resolve({ exitCode: code ?? 128 }));
  });
  // Ignore failed writes to a command that has exited: `exited` reports the exit.
  child.stdin.on("error", () => undefined);
  return {
    exited,
    output(listener) {
      for (const name of ["stdout", "stderr"] as const) {
        child[name].on("data", (data: Buffer) => {
          const room = listener(name, data);
          if (!(room instanceof Promise)) return;
          child[name].pause();
          void room.then(() => child[name].resume());
        });
        child[name].once("end", () => listener(name, undefined));
      }
    },
    write: (data, taken) => void child.stdin.write(data, taken),
    closeInput: () => void child.stdin.end(),
    kill: () => killGroup(child),
  };
}

function killGroup(child: ChildProcessWithoutNullStreams): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(-child.pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
