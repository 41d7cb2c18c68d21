// What was fetched, from the folder that nobody sees to where the task finds it.
import { cpSync, lstatSync, readdirSync, readlinkSync, renameSync, type Stats } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { isInside, withFolder } from "../inside-dir.ts";

/** Throws when a link below `folder` leads out of it: the agent, or another task, could follow it. */
export function refuseLinksOutside(folder: string): void {
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isSymbolicLink()) continue;
    const path = join(entry.parentPath, entry.name);
    const target = readlinkSync(path);
    if (isAbsolute(target) || !isInside(folder, resolve(entry.parentPath, target))) {
      throw new Error(`artifact contains a link to a path outside it: ${path.slice(folder.length + 1)}`);
    }
  }
}

/** Moves all in `from` into the folder `to` below `root`. Files of the same name are replaced, folders joined. */
export function moveInto(from: string, root: string, to: string): void {
  withFolder(root, to, (folder) => {
    for (const { name } of readdirSync(from, { withFileTypes: true })) {
      const [source, target] = [join(from, name), join(folder, name)];
      if (lstatSync(source).isDirectory() && infoOf(target)?.isDirectory() === true) {
        moveInto(source, root, join(to, name));
        continue;
      }
      removeTreeSync(target);
      move(source, target);
    }
  });
}

function infoOf(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

function move(from: string, to: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    // Some of a task's directories may be in memory.
    if ((error as NodeJS.ErrnoException).code !== "EXDEV") throw error;
    cpSync(from, to, { recursive: true, verbatimSymlinks: true });
  }
}
