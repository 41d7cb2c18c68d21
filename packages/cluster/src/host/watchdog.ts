import { spawn } from "node:child_process";
import type { Socket } from "node:net";

/**
 * Runs a command once this process has died, even of SIGKILL: a shell waits on a pipe that closes with the process.
 * Returns a function that cancels the watchdog.
 */
export function startWatchdog(command: readonly string[]): () => void {
  const shell = spawn("/bin/sh", ["-c", 'read -r line; exec "$@"', "watchdog", ...command], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.once("error", (error) => process.emitWarning(`The cluster has no watchdog: ${error.message}`));
  shell.unref();
  (shell.stdin as Socket).unref();
  return () => void shell.kill("SIGKILL");
}
