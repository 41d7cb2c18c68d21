// Moves fetched files from the agent's scratch directory into the task's directories.
import {
  chmodSync,
  constants,
  copyFileSync,
  type Dirent,
  existsSync,
  lstatSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  symlinkSync,
} from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { removeFilesSync } from "@steppe/runtime/remove-tree";
import { isInside, type Pinned, pinInside } from "../inside-dir.ts";

/** Lists a directory recursively. Unlike Node's recursive `readdir`, does not follow symlinks. */
export function* entriesBelow(folder: string): Generator<Dirent> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    yield entry;
    if (entry.isDirectory()) yield* entriesBelow(join(folder, entry.name));
  }
}

/** Throws when a link below `folder` leads out of it: another task could follow it. */
export function refuseLinksOutside(folder: string): void {
  for (const entry of entriesBelow(folder)) {
    if (!entry.isSymbolicLink()) continue;
    const path = join(entry.parentPath, entry.name);
    const target = readlinkSync(path);
    const looksInside = !isAbsolute(target) && isInside(folder, resolve(entry.parentPath, target));
    // After a symlink, `..` is the parent of the link's target. Only the native `realpath` resolves it that way.
    if (!looksInside || (existsSync(path) && !isInside(realpathSync.native(folder), realpathSync.native(path)))) {
      throw new Error(`artifact contains a link to a path outside it: ${path.slice(folder.length + 1)}`);
    }
  }
}

/** Moves the contents of `from` into `to`, below `root`. Replaces existing files and merges directories. */
export function moveInto(from: Pinned, root: string, to: string): void {
  using folder = pinInside(root, to, { create: true });
  moveEntries(from, folder);
}

function moveEntries(from: Pinned, to: Pinned): void {
  if (!to.info.isDirectory()) throw new Error(`${to.path} is not a directory`);
  for (const name of readdirSync(from.handle)) {
    using source = from.child(name);
    if (source.info.isDirectory() && lstatSync(to.entry(name), { throwIfNoEntry: false })?.isDirectory() === true) {
      using target = to.child(name);
      moveEntries(source, target);
      continue;
    }
    removeFilesSync(to.entry(name));
    try {
      renameSync(from.entry(name), to.entry(name));
    } catch (error) {
      // Some task directories may be on a tmpfs, and a rename cannot cross file systems.
      if ((error as NodeJS.ErrnoException).code !== "EXDEV") throw error;
      if (source.info.isSymbolicLink()) symlinkSync(readlinkSync(from.entry(name)), to.entry(name));
      else copy(source, to, name);
    }
  }
}

function copy(source: Pinned, to: Pinned, name: string): void {
  if (source.info.isFile()) copyFileSync(source.handle, to.entry(name), constants.COPYFILE_EXCL);
  if (!source.info.isDirectory()) return;
  using target = to.ensure(name);
  moveEntries(source, target);
  chmodSync(target.handle, source.info.mode);
}
