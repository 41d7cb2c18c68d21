// Recursive removal of a directory that tasks could write to. `rm` does not follow symbolic links, but it does descend
// into mounts, and would delete the files of whatever a task or an operator mounted there. It also goes by
// path, so a process that swaps a directory for a link meanwhile has it delete the link's target.
import { execFile, spawnSync } from "node:child_process";
import {
  closeSync,
  constants,
  existsSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmdirSync,
  unlinkSync,
} from "node:fs";
import { rmdir, unlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";

/** The source name of every tmpfs that the node agent mounts. No other mount is ever unmounted. */
export const SECRETS_MOUNT = "steppe-secrets";

const MOUNT_TABLE = "/proc/self/mounts";
const DESCRIPTORS = "/proc/self/fd";
const DIRECTORY = constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** A process added, removed or replaced an entry meanwhile. */
const CHANGED = ["ENOTEMPTY", "ENOENT", "ENOTDIR", "EISDIR", "ELOOP"];
const ATTEMPTS = 4;
const run = promisify(execFile);

interface Mount {
  readonly path: string;
  readonly source: string;
}

interface Removal {
  /** In bytes, as it need not be UTF-8. */
  readonly name: Buffer;
  readonly isDirectory: boolean;
}

/** Removes `path`, except for mounts that are not Steppe's. Resolves with the mount points that it left in place. */
export async function removeTree(path: string): Promise<string[]> {
  await unmountSecrets(path);
  for (let attempt = 1; ; attempt += 1) {
    try {
      const { removals, kept } = planRemoval(path);
      for (const { name, isDirectory } of removals) await (isDirectory ? rmdir : unlink)(name);
      return kept;
    } catch (error) {
      throwUnlessChanged(error, attempt);
    }
  }
}

/** As `removeTree`, for exit handlers. */
export function removeTreeSync(path: string): string[] {
  const mounts = secretsMounts(path);
  if (mounts.length > 0) spawnSync("umount", ["-l", ...mounts]);
  return removeFilesSync(path);
}

/** Leaves all mounts in place, so it is safe while tasks run: umount would follow a link that one of them makes. */
export function removeFilesSync(path: string): string[] {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const { removals, kept } = planRemoval(path);
      for (const { name, isDirectory } of removals) (isDirectory ? rmdirSync : unlinkSync)(name);
      return kept;
    } catch (error) {
      throwUnlessChanged(error, attempt);
    }
  }
}

function throwUnlessChanged(error: unknown, attempt: number): void {
  if (attempt === ATTEMPTS || !CHANGED.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
}

/** Unmounts the node agent's mounts at or below `path`; lazily, as a stray process may still have a file open. */
export async function unmountSecrets(path: string): Promise<void> {
  const mounts = secretsMounts(path);
  if (mounts.length > 0) await run("umount", ["-l", ...mounts]);
}

/** Only the outermost: a lazy unmount takes along what is mounted below. */
function secretsMounts(path: string): string[] {
  const all = mountsIn(path).flatMap((mount) => (mount.source === SECRETS_MOUNT ? [mount.path] : []));
  return all.filter((mount) => !all.some((outer) => mount.startsWith(`${outer}/`)));
}

function planRemoval(path: string): { readonly removals: Iterable<Removal>; readonly kept: string[] } {
  const kept = mountsIn(path).map((mount) => mount.path);
  const canPin = existsSync(DESCRIPTORS);
  /** Children first, each named through its open directory. `real` is the path that the mount table would show. */
  function* below(name: Buffer, real: string): Generator<Removal> {
    const isDirectory = lstatSync(name, { throwIfNoEntry: false })?.isDirectory();
    if (isDirectory === undefined || kept.includes(real)) return;
    if (isDirectory) {
      if (removeIfEmpty(name)) return;
      const fd = openSync(name, DIRECTORY);
      try {
        const opened = canPin ? Buffer.from(`${DESCRIPTORS}/${fd}`) : name;
        for (const child of readdirSync(opened, "buffer")) {
          yield* below(Buffer.concat([opened, Buffer.from("/"), child]), `${real}/${child}`);
        }
      } finally {
        closeSync(fd);
      }
    }
    if (!kept.some((mount) => mount.startsWith(`${real}/`))) yield { name, isDirectory };
  }
  return { removals: below(Buffer.from(resolve(path)), kept.length === 0 ? path : realPath(path)), kept };
}

/** That needs no right to read it. */
function removeIfEmpty(directory: Buffer): boolean {
  try {
    rmdirSync(directory);
    return true;
  } catch {
    return false;
  }
}

function mountsIn(path: string): Mount[] {
  const info = lstatSync(path, { throwIfNoEntry: false });
  if (info?.isDirectory() !== true) return [];
  const root = realPath(path);
  if (!existsSync(MOUNT_TABLE)) return otherDevices(root, info.dev);
  const mounts = readFileSync(MOUNT_TABLE, "utf8").split("\n").map(parseMount);
  return mounts.filter((mount) => `${mount.path}/`.startsWith(`${root}/`));
}

/** Of the directory itself, even if a link takes its place meanwhile. */
function realPath(path: string): string {
  if (!existsSync(DESCRIPTORS)) return realpathSync(path);
  const fd = openSync(path, DIRECTORY);
  try {
    return readlinkSync(`${DESCRIPTORS}/${fd}`);
  } finally {
    closeSync(fd);
  }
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
