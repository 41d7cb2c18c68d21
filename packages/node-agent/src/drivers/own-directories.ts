// The directories that a driver mounts into an isolated task.
import { chmodSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { EscapeError, type Pinned, pinInside } from "../inside-dir.ts";
import { DriverError, type TaskContext } from "./driver.ts";

/** Parents come before their children. */
export function ownDirectories({ sharedDir, logsDir, taskDir }: TaskContext): string[] {
  return [sharedDir, logsDir, taskDir, ...["secrets", "local", "tmp"].map((name) => join(taskDir, name))];
}

/** Throws if `path` is a symlink. A container that mounts the parent can plant one, and a mount would follow it. */
export function pinOwnDirectory({ taskDir }: TaskContext, path: string): Pinned {
  let replacement = "a symbolic link";
  try {
    const dir = pinInside(dirname(taskDir), path, { create: true });
    if (dir.path === resolve(path) && dir.info.isDirectory()) return dir;
    if (dir.path === resolve(path)) replacement = "a file";
    dir[Symbol.dispose]();
  } catch (error) {
    if (!(error instanceof EscapeError)) throw error;
  }
  throw new DriverError(`${path} was replaced by ${replacement}; tasks must leave it a directory`, false);
}

/** Opens `secrets/` to the task's user and closes the task's directory to other users of the host. */
export function prepareOwnDirectories(context: TaskContext): void {
  for (const path of ownDirectories(context)) {
    using dir = pinOwnDirectory(context, path);
    if (path === context.taskDir) chmodSync(dir.handle, 0o700);
    if (path === join(context.taskDir, "secrets")) chmodSync(dir.handle, 0o777);
  }
}
