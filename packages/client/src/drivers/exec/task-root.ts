// How the host's programs come into a task's directory. Nomad copies them there; here they are mounted, read-only.
// Where the task has files of its own below such a path, as with a template for `etc/app.conf`, its folder stays, and
// gets a link for each of the host's entries. That keeps files that are rendered later visible.
import { chmodSync, existsSync, lstatSync, readdirSync, readlinkSync, symlinkSync, unlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { removeFilesSync } from "@steppe/runtime/remove-tree";
import { type Pinned, pinInside, unlessMissing } from "../../inside-dir.ts";
import type { Account } from "../../users.ts";

/** What of the host a task sees, as Nomad has it. */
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

/** Where those links lead, in the task's root. */
export const HOST_VIEW = "/.host";

const MOUNT_POINTS = ["/alloc", "/dev", "/private", "/proc", "/sys", HOST_VIEW];

/** While the task does not run. `destinations`: of its volumes. Returns the host's paths that are to be mounted whole. */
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

/** The target, where the path is a link on the host, as `/bin` often is. */
export function hostLinkAt(path: string): string | undefined {
  return lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined;
}

/** `own` is the task's directory in place of the host's `folder`. */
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

/** In place of any link on the way, which means something else in the task's root than on the host. */
function makeFolder(parent: Pinned, [name, ...rest]: readonly string[]): void {
  if (name === undefined) return;
  const before = lstatSync(parent.entry(name), { throwIfNoEntry: false });
  if (before?.isDirectory() === false) unlinkSync(parent.entry(name));
  using folder = parent.ensure(name);
  if (!folder.info.isDirectory()) throw new Error(`${folder.path} is not a directory`);
  if (!before?.isDirectory()) chmodSync(folder.handle, 0o755);
  makeFolder(folder, rest);
}

/** What the user may not read below a folder. A task's capabilities would open it, and with it the agent's keys. */
export function* hiddenFrom(user: Account, folder: string): Generator<{ path: string; isFolder: boolean }> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    const info = entry.isSymbolicLink() ? undefined : lstatSync(path, { throwIfNoEntry: false });
    if (info === undefined) continue;
    const rights = info.mode >> (info.uid === user.uid ? 6 : user.groups.includes(info.gid) ? 3 : 0);
    const isFolder = info.isDirectory();
    if ((rights & (isFolder ? 1 : 4)) === 0) yield { path, isFolder };
    else if (isFolder) yield* hiddenFrom(user, path);
  }
}
