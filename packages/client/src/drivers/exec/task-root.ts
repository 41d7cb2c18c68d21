// How the host's programs come into a task's directory. Nomad copies them there; here they are mounted, read-only.
// Where the task has files of its own below such a path, as with a template for `etc/app.conf`, its folder stays, and
// gets a link for each of the host's entries. That keeps files that are rendered later visible.
import { chmodSync, existsSync, lstatSync, mkdirSync, readdirSync, readlinkSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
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
export function prepareTaskRoot(taskDir: string, destinations: readonly string[]): string[] {
  for (const path of MOUNT_POINTS) makeFolder(taskDir, path);
  return HOST_PATHS.filter((path) => {
    if (!existsSync(path)) return false;
    const own = join(taskDir, path);
    makeFolder(taskDir, dirname(path));
    const below = destinations.filter((it) => `${it}/`.startsWith(`${path}/`));
    for (const destination of below) makeFolder(taskDir, destination === path ? path : dirname(destination));
    if (isFolder(own) && (below.length > 0 || readdirSync(own).length > 0)) {
      linkHostEntries(taskDir, path, below);
      return false;
    }
    const target = hostLinkAt(path);
    if (target === undefined) makeFolder(taskDir, path);
    else {
      rmSync(own, { recursive: true, force: true });
      symlinkSync(target, own);
    }
    return target === undefined;
  });
}

/** The target, where the path is a link on the host, as `/bin` often is. */
export function hostLinkAt(path: string): string | undefined {
  return lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined;
}

function linkHostEntries(taskDir: string, folder: string, destinations: readonly string[]): void {
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    const own = lstatSync(join(taskDir, path), { throwIfNoEntry: false });
    if (destinations.includes(path)) {
      if (own?.isSymbolicLink()) rmSync(join(taskDir, path));
    } else if (own === undefined) symlinkSync(`${HOST_VIEW}${path}`, join(taskDir, path));
    else if (own.isDirectory() && existsSync(`${path}/`)) linkHostEntries(taskDir, path, destinations);
  }
}

/** In place of any link on the way, which root would follow on the host. */
function makeFolder(taskDir: string, path: string): void {
  if (path === "/") return;
  makeFolder(taskDir, dirname(path));
  const own = join(taskDir, path);
  if (isFolder(own)) return;
  rmSync(own, { force: true });
  mkdirSync(own);
  chmodSync(own, 0o755);
}

function isFolder(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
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
