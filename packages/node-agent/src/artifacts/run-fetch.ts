import { fork } from "node:child_process";
import { homedir } from "node:os";
import { fileURLToPath } from "node:url";
import type { Clock } from "@steppe/model";
import { checkSpawn } from "@steppe/runtime/spawn";
import type { ArtifactRequest } from "./fetch-artifact.ts";
import type { ArtifactResponse } from "./fetch-process.ts";

/** Fetches an artifact in a child process. Rejects on failure, on timeout, or when the signal aborts. */
export async function fetchInChildProcess(
  request: ArtifactRequest,
  environment: NodeJS.ProcessEnv,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  const child = checkSpawn(
    fork(fileURLToPath(new URL(`./fetch-process.${extension}`, import.meta.url)), [], {
      env: {
        PATH: "/usr/local/bin:/usr/bin:/bin",
        // git and ssh find their keys and configuration here.
        HOME: homedir(),
        TMPDIR: request.scratch,
        ...environment,
      },
      execArgv: ["--disable-warning=ExperimentalWarning", "--use-system-ca"],
      // A separate process group, so that git and other subprocesses are killed with the child.
      detached: true,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    }),
  );
  const done = new AbortController();
  try {
    const responded = new Promise<ArtifactResponse>((resolve, reject) => {
      child.once("message", (response) => resolve(response as ArtifactResponse));
      child.once("error", reject);
      // Not "exit", which may come before the last message has been read.
      child.once("close", (code, killed) => reject(new Error(`the download process exited with ${killed ?? code}`)));
    });
    child.send(request, () => undefined);
    const given = AbortSignal.any([signal, done.signal]);
    const late = clock.after(request.limits.timeoutMs, given).then(
      (): ArtifactResponse => ({ problem: `timed out after ${request.limits.timeoutMs / 60_000} minutes` }),
      (): ArtifactResponse => ({ problem: "download canceled" }),
    );
    const { problem } = await Promise.race([responded, late]);
    if (problem !== undefined) throw new Error(problem);
  } finally {
    done.abort();
    killGroup(child.pid);
  }
}

function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch {
    // The whole process group has already exited.
  }
}
