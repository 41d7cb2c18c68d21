// Makes the host's programs visible in a task directory. Nomad copies them; Steppe mounts them read-only.
//
// If the task has its own files below such a path, as with a template for `etc/app.conf`, the task's directory is kept
// and gets a symlink for each of the host's entries. Files that are rendered later then stay visible.
import { chmodSync, existsSync, lstatSync, readdirSync, readlinkSync, symlinkSync, unlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { removeFilesSync } from "@steppe/runtime/remove-tree";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { type Pinned, pinInside } from "../../inside-dir.ts";

/** The host paths that a task sees, as in Nomad. */
export const HOST_PATHS = [
  "/bin",
  "/etc",
  "/lib",
  "/lib32",
  "/lib64",
  "/run/resolvconf",
  "/run/systemd/resolve",
  "/sbin",
  "/usr",
] as const;

/** The directory in the task's root where the host paths are mounted. The symlinks to host entries point into it. */
export const HOST_VIEW = "/.host";

const MOUNT_POINTS = ["/alloc", "/dev", "/private", "/proc", "/sys", HOST_VIEW];

/**
 * Creates the mount points and symlinks; call only while the task is not running. `destinations` are the mount points
 * of the task's volumes. Returns the host paths to mount whole.
 */
export function prepareTaskRoot(taskDir: Pinned, destinations: readonly string[]): string[] {
  const make = (path: string): void => makeFolder(taskDir, path.split("/").filter(Boolean));
  for (const path of MOUNT_POINTS) make(path);
  return HOST_PATHS.filter((path) => {
    if (!existsSync(path)) return false;
    make(dirname(path));
    const below = destinations.filter((it) => `${it}/`.startsWith(`${path}/`));
    for (const destination of below) make(destination === path ? path : dirname(destination));
    using parent = pinInside(taskDir.path, join(taskDir.path, dirname(path)));
    using own = unlessMissing(() => parent.child(basename(path)));
    if (own?.info.isDirectory() && (below.length > 0 || readdirSync(own.handle).length > 0)) {
      linkHostEntries(own, path, below);
      return false;
    }
    const target = hostLinkAt(path);
    if (target === undefined) make(path);
    else {
      removeFilesSync(parent.entry(basename(path)));
      symlinkSync(target, parent.entry(basename(path)));
    }
    return target === undefined;
  });
}

/** The target of `path` if it is a symlink on the host, as `/bin` often is. */
export function hostLinkAt(path: string): string | undefined {
  return lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined;
}

/** Merges the host's `folder` into the task's directory `own`, by adding a symlink for each missing entry. */
function linkHostEntries(own: Pinned, folder: string, destinations: readonly string[]): void {
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    using found = unlessMissing(() => own.child(name));
    if (destinations.includes(path)) {
      if (found?.info.isSymbolicLink()) unlinkSync(own.entry(name));
    } else if (found === undefined) symlinkSync(`${HOST_VIEW}${path}`, own.entry(name));
    else if (found.info.isDirectory() && existsSync(`${path}/`)) linkHostEntries(found, path, destinations);
  }
}

/** Like `mkdir -p`, but replaces symlinks in the path: they resolve differently in the task's root and on the host. */
function makeFolder(parent: Pinned, [name, ...rest]: readonly string[]): void {
  if (name === undefined) return;
  const before = lstatSync(parent.entry(name), { throwIfNoEntry: false });
  if (before?.isDirectory() === false) unlinkSync(parent.entry(name));
  using folder = parent.ensure(name);
  if (!folder.info.isDirectory()) throw new Error(`${folder.path} is not a directory`);
  if (!before?.isDirectory()) chmodSync(folder.handle, 0o755);
  makeFolder(folder, rest);
}
