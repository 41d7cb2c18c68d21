// The agent's only way to the files below an allocation's directory.
//
// A task may replace any of them at any moment, with a link, a FIFO or a device: a container can mount the whole
// directory. So the kernel never resolves such a path. Each name on the way is pinned without being followed, examined,
// and then used through its descriptor. The allocation's directory itself is safe, as no task can write to its parent.
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  readSync,
  realpathSync,
  renameSync,
  type Stats,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative, resolve, sep } from "node:path";

export interface FileRights {
  readonly mode: number;
  /** Default: the agent's own. */
  readonly uid?: number;
  readonly gid?: number;
}

/** Where descriptors have no names, as on macOS, a link that appears between the check and the use is not noticed. */
const CAN_PIN = process.platform === "linux" && existsSync("/proc/self/fd");
/** Linux's flag for a descriptor that only refers to a file. No device is opened, and no FIFO blocks. */
const O_PATH = 0o10000000;
/** As in Linux. */
const LINKS_MAX = 40;

export class EscapeError extends Error {
  constructor(path: string) {
    super(`${path} escapes the allocation's directory`);
  }
}

/** A file of any kind, which stays the same one whatever is renamed. */
export class Pinned implements Disposable {
  /** Where it was found, with the links below the root resolved. For messages and comparisons, not for access. */
  readonly path: string;
  readonly info: Stats;
  /** Names it until it is disposed of, also as the `cwd` of a child process. */
  readonly handle: string;
  /** Undefined where nothing can be pinned. */
  readonly fd: number | undefined;

  /** Does not follow the last name of `at`. The caller vouches for the names before it. */
  constructor(path: string, at: string = path) {
    try {
      this.fd = CAN_PIN ? openSync(at, O_PATH | constants.O_NOFOLLOW) : undefined;
      this.info = this.fd === undefined ? lstatSync(at) : fstatSync(this.fd);
    } catch (error) {
      (error as Error).message = (error as Error).message.replace(at, () => path);
      throw error;
    }
    this.path = resolve(path);
    this.handle = this.fd === undefined ? at : `/proc/self/fd/${this.fd}`;
  }

  /** A path for the calls that do not follow their last name: mkdir, rename, symlink, unlink, an exclusive create. */
  entry(name: string): string {
    return join(this.handle, name);
  }

  child(name: string): Pinned {
    return new Pinned(join(this.path, name), this.entry(name));
  }

  /** Creates a directory if nothing has the name. The result is whatever has it then. */
  ensure(name: string, mode = 0o777): Pinned {
    try {
      mkdirSync(this.entry(name), mode);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    return this.child(name);
  }

  /** A file with a second name may be one of the host's, where the kernel lets users link what is not theirs. */
  get isWritable(): boolean {
    return this.info.isFile() && this.info.nlink <= 1;
  }

  get isReadable(): boolean {
    return this.isWritable || (this.info.isFile() && (this.info.mode & 0o004) !== 0);
  }

  /** Throws unless it is a regular file that the agent may use in that way. */
  open(flags: number = constants.O_RDONLY): number {
    if (!this.info.isFile()) throw new Error(`${this.path} is not a file`);
    if (!(flags === constants.O_RDONLY ? this.isReadable : this.isWritable)) {
      throw new Error(`${this.path} has other hard links`);
    }
    // A lease that a task holds on the file would block the agent.
    return openSync(this.handle, flags | constants.O_NONBLOCK | (CAN_PIN ? 0 : constants.O_NOFOLLOW));
  }

  [Symbol.dispose](): void {
    if (this.fd !== undefined) closeSync(this.fd);
  }
}

/** Of paths as they are written; links are not looked at. */
export function isInside(root: string, path: string): boolean {
  const inside = relative(root, path);
  return inside !== ".." && !inside.startsWith(`..${sep}`);
}

/**
 * Follows links as long as they stay inside `root`, and throws `EscapeError` otherwise. No task may be able to replace
 * the parent of `root`: it is an allocation's directory, or one directly in it. `create`: makes missing directories.
 */
export function pinInside(root: string, path: string, { create = false } = {}): Pinned {
  let found: Pinned | string = path;
  for (let links = 0; typeof found === "string"; links += 1) {
    if (links > LINKS_MAX) throw new Error(`${path}: too many levels of symbolic links`);
    const wanted: string = isInside(root, found) ? found : join(root, relative(realRoot(root), found));
    if (!isInside(root, wanted)) throw new EscapeError(path);
    found = walk(root, wanted, create);
  }
  return found;
}

/** A task sees this path where the data directory is behind a link, and may make its own links with it. */
function realRoot(root: string): string {
  return join(realpathSync(dirname(root)), basename(root));
}

/** At the first link, returns the path to try instead. */
function walk(root: string, path: string, create: boolean): Pinned | string {
  const names = relative(root, path).split(sep).filter(Boolean);
  let at = new Pinned(root);
  if (at.info.isSymbolicLink()) {
    using _ = at;
    throw new EscapeError(path);
  }
  for (const [n, name] of names.entries()) {
    using parent = at;
    at = create ? parent.ensure(name) : parent.child(name);
    if (!at.info.isSymbolicLink()) continue;
    using _ = at;
    return resolve(parent.path, readlinkSync(parent.entry(name)), ...names.slice(n + 1));
  }
  return at;
}

/** Undefined where `attempt` finds no such file. */
export function unlessMissing<T>(attempt: () => T): T | undefined {
  try {
    return attempt();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/** Replaces the file in one step, with its folders made. Throws when `path` leaves `root`, by `..` or through a link. */
export function writeInside(root: string, path: string, content: string | Uint8Array, rights: FileRights): void {
  using folder = pinInside(root, dirname(path), { create: true });
  const temporary = folder.entry(`.${basename(path)}.new`);
  unlessMissing(() => unlinkSync(temporary));
  const file = openSync(temporary, "wx", rights.mode);
  try {
    writeFileSync(file, content);
    // What the process's umask took away.
    fchmodSync(file, rights.mode);
    if (rights.uid !== undefined || rights.gid !== undefined) fchownSync(file, rights.uid ?? -1, rights.gid ?? -1);
    renameSync(temporary, folder.entry(basename(path)));
  } catch (error) {
    unlessMissing(() => unlinkSync(temporary));
    throw error;
  } finally {
    closeSync(file);
  }
}

/** Returns a descriptor for reading. Throws when the file is outside of `root`, or is no regular file. */
export function openInside(root: string, path: string): number {
  using file = pinInside(root, path);
  return file.open();
}

/** Throws as `openInside`, and when the file is too large. */
export function readInside(root: string, path: string, bytesMax: number): Buffer {
  const file = openInside(root, path);
  try {
    const { size } = fstatSync(file);
    if (size > bytesMax) throw new Error(`${path} is larger than ${bytesMax} bytes`);
    const bytes = Buffer.allocUnsafe(size);
    return bytes.subarray(0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}

/** False, and nothing changes, unless the path is a file inside `root`. */
export function makeExecutableInside(root: string, path: string): boolean {
  try {
    using file = pinInside(root, path);
    if (!file.info.isFile()) return false;
    if ((file.info.mode & 0o555) === 0o555) return true;
    if (file.isWritable) chmodSync(file.handle, (file.info.mode & 0o777) | 0o555);
    return file.isWritable || (file.info.mode & 0o111) !== 0;
  } catch {
    return false;
  }
}
