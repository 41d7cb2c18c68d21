// The directories that a driver mounts into an isolated task.
import { chmodSync, lstatSync } from "node:fs";
import { join } from "node:path";
import { DriverError, type TaskContext } from "./driver.ts";

/**
 * Opens `secrets/` to the task's user and closes the task's directory to other users of the host. Throws for a link:
 * a container that mounts the directory above can make one, and the next start would mount its target on the host.
 */
export function prepareOwnDirectories({ sharedDir, logsDir, taskDir }: TaskContext): void {
  const secrets = join(taskDir, "secrets");
  for (const path of [sharedDir, logsDir, taskDir, secrets, join(taskDir, "local"), join(taskDir, "tmp")]) {
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) {
      throw new DriverError(`${path} was replaced by a symbolic link; tasks must leave it a directory`, false);
    }
  }
  chmodSync(secrets, 0o777);
  chmodSync(taskDir, 0o700);
}
