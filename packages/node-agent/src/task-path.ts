// Resolves paths from job files to paths on the host.
import { isAbsolute, join, normalize, sep } from "node:path";
import type { TaskContext } from "./drivers/driver.ts";
import { interpolate } from "./drivers/interpolate.ts";
import { isInside } from "./inside-dir.ts";

export interface TaskPath {
  readonly path: string;
  /** The directory that `path` must not escape: the task's own, or the allocation's shared directory. */
  readonly root: string;
}

type Place = Pick<TaskContext, "taskDir" | "sharedDir" | "variables">;

/**
 * `local/x`, `/local/x` and `${NOMAD_TASK_DIR}/x` name the same file under every kind of file system isolation. Other
 * absolute paths are also relative to the task's directory. Throws for a path outside the task and shared directories.
 */
export function taskPath(written: string, { taskDir, sharedDir, variables }: Place): TaskPath {
  const directories = {
    NOMAD_ALLOC_DIR: sharedDir,
    NOMAD_TASK_DIR: join(taskDir, "local"),
    NOMAD_SECRETS_DIR: join(taskDir, "secrets"),
  };
  const meant = normalize(interpolate(written, { ...variables, ...directories }));
  const isThere = isAbsolute(meant) && [taskDir, sharedDir].some((root) => isInside(root, meant));
  const path = isThere ? meant : join(taskDir, meant);
  // `<taskDir>/alloc` is an alias for the shared directory.
  const inTask = path.slice(taskDir.length + 1).split(sep);
  const shared = isInside(taskDir, path) && inTask[0] === "alloc";
  const full = shared ? join(sharedDir, ...inTask.slice(1)) : path;
  const root = [taskDir, sharedDir].find((it) => isInside(it, full));
  if (root === undefined) throw new Error(`${JSON.stringify(written)} escapes the allocation's directory`);
  return { path: full, root };
}
