// Recursive removal of a directory that tasks could write to. `rm` does not follow symbolic links, but it does descend
// into mounts, and would delete the files of whatever a task or an operator mounted there.
import { execFile, spawnSync } from "node:child_process";
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

/** The source name of every tmpfs that the node agent mounts. No other mount is ever unmounted. */
export const SECRETS_MOUNT = "steppe-secrets";

const MOUNT_TABLE = "/proc/self/mounts";
const REMOVE = { recursive: true, force: true, maxRetries: 3 } as const;
const run = promisify(execFile);

interface Mount {
  readonly path: string;
  readonly source: string;
}

/** Removes `path`, except for mounts that are not Steppe's. Resolves with the mount points that it left in place. */
export async function removeTree(path: string): Promise<string[]> {
  await unmountSecrets(path);
  const { removable, kept } = planRemoval(path);
  for (const entry of removable) await rm(entry, REMOVE);
  return kept;
}

/** As `removeTree`, for exit handlers. */
export function removeTreeSync(path: string): string[] {
  const mounts = secretsMounts(path);
  if (mounts.length > 0) spawnSync("umount", ["-l", ...mounts]);
  const { removable, kept } = planRemoval(path);
  for (const entry of removable) rmSync(entry, REMOVE);
  return kept;
}

/** Unmounts the node agent's mounts at or below `path`; lazily, as a stray process may still have a file open. */
export async function unmountSecrets(path: string): Promise<void> {
  const mounts = secretsMounts(path);
  if (mounts.length > 0) await run("umount", ["-l", ...mounts]);
}

function secretsMounts(path: string): string[] {
  return mountsIn(path).flatMap((mount) => (mount.source === SECRETS_MOUNT ? [mount.path] : []));
}

function planRemoval(path: string): { readonly removable: string[]; readonly kept: string[] } {
  const kept = mountsIn(path).map((mount) => mount.path);
  const around = (entry: string): string[] => {
    if (kept.includes(entry)) return [];
    if (!kept.some((mount) => mount.startsWith(`${entry}/`))) return [entry];
    return readdirSync(entry).flatMap((name) => around(join(entry, name)));
  };
  return { removable: kept.length === 0 ? [path] : around(realpathSync(path)), kept };
}

function mountsIn(path: string): Mount[] {
  const info = lstatSync(path, { throwIfNoEntry: false });
  if (info?.isDirectory() !== true) return [];
  const root = realpathSync(path);
  if (!existsSync(MOUNT_TABLE)) return otherDevices(root, info.dev);
  const mounts = readFileSync(MOUNT_TABLE, "utf8").split("\n").map(parseMount);
  return mounts.filter((mount) => `${mount.path}/`.startsWith(`${root}/`));
}

function parseMount(line: string): Mount {
  const [source = "", escaped = ""] = line.split(" ", 2);
  const path = escaped.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  return { source, path };
}

/** For systems without a mount table. On Linux this would miss a bind mount, which keeps its device number. */
function otherDevices(folder: string, device: number): Mount[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(folder, name))
    .flatMap((path) => (lstatSync(path).dev === device ? otherDevices(path, device) : [{ path, source: "" }]));
}
