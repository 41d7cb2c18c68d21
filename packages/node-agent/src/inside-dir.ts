// All of the agent's access to files below an allocation's directory goes through this module.
//
// A task may replace any such file at any moment with a symlink, a FIFO or a device, since a container can mount the
// whole directory. So the kernel never resolves a whole path. Each component is pinned (opened without following
// symlinks), examined, and then used through its descriptor. The allocation's directory itself is safe, because no task
// can write to its parent.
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
import { unlessMissing } from "@steppe/runtime/unless-missing";

export interface FileRights {
  readonly mode: number;
  /** Default: the agent's user. */
  readonly uid?: number;
  readonly gid?: number;
}

/** Without /proc/self/fd, as on macOS, a symlink swapped in between a check and the use goes unnoticed. */
const CAN_PIN = process.platform === "linux" && existsSync("/proc/self/fd");
/** Linux's flag for a descriptor that only refers to a file. No device is opened, and no FIFO blocks. */
const O_PATH = 0o10000000;
/** The most symlinks followed in one path, as in Linux. */
const LINKS_MAX = 40;

export class EscapeError extends Error {
  constructor(path: string) {
    super(`${path} escapes the allocation's directory`);
  }
}

/** A reference to a file of any type. It keeps referring to the same inode, even if the path is renamed or replaced. */
export class Pinned implements Disposable {
  /** The file's path, with symlinks below the root resolved. Use it for messages and comparisons, never for access. */
  readonly path: string;
  readonly info: Stats;
  /** A path that refers to the pinned file until disposal. It also works as the `cwd` of a child process. */
  readonly handle: string;
  /** Undefined on platforms that cannot pin files. */
  readonly fd: number | undefined;

  /** Does not follow a symlink in the last component of `at`. The caller must ensure that the others are safe. */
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

  /** A child's path, only for calls that follow no final symlink: mkdir, rename, symlink, unlink, exclusive create. */
  entry(name: string): string {
    return join(this.handle, name);
  }

  child(name: string): Pinned {
    return new Pinned(join(this.path, name), this.entry(name));
  }

  /** Pins the child `name`, first creating a directory if it is missing. The result may be a file of any type. */
  ensure(name: string, mode = 0o777): Pinned {
    try {
      mkdirSync(this.entry(name), mode);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    return this.child(name);
  }

  /** False for a file with other hard links: on some kernels, a task can hard-link a host file that it does not own. */
  get isWritable(): boolean {
    return this.info.isFile() && this.info.nlink <= 1;
  }

  get isReadable(): boolean {
    return this.isWritable || (this.info.isFile() && (this.info.mode & 0o004) !== 0);
  }

  /** Opens the file. Throws unless it is a regular file that is safe to read or write, as `flags` requires. */
  open(flags: number = constants.O_RDONLY): number {
    if (!this.info.isFile()) throw new Error(`${this.path} is not a file`);
    if (!(flags === constants.O_RDONLY ? this.isReadable : this.isWritable)) {
      throw new Error(`${this.path} has other hard links`);
    }
    // Without O_NONBLOCK, a task could block the agent by holding a lease (F_SETLEASE) on the file.
    return openSync(this.handle, flags | constants.O_NONBLOCK | (CAN_PIN ? 0 : constants.O_NOFOLLOW));
  }

  [Symbol.dispose](): void {
    if (this.fd !== undefined) closeSync(this.fd);
  }
}

/** Compares the paths lexically, without resolving symlinks. */
export function isInside(root: string, path: string): boolean {
  const inside = relative(root, path);
  return inside !== ".." && !inside.startsWith(`..${sep}`);
}

/**
 * Pins `path`. Follows symlinks that stay inside `root`, and throws `EscapeError` for others. No task may be able to
 * replace the parent of `root`, so `root` must be an allocation's directory or a direct child of one. With `create`,
 * missing directories are created.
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

/** If the data directory is behind a symlink, tasks see this resolved path, and may use it in their own symlinks. */
function realRoot(root: string): string {
  return join(realpathSync(dirname(root)), basename(root));
}

/** Pins the path component by component. At the first symlink, returns the path to try instead. */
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

/** Replaces a file atomically, creating its directories. Throws if `path` escapes `root` by `..` or a symlink. */
export function writeInside(root: string, path: string, content: string | Uint8Array, rights: FileRights): void {
  using folder = pinInside(root, dirname(path), { create: true });
  // By this suffix, the lossy disk of a test cluster tells the agent's writes from the task's.
  const temporary = folder.entry(`.${basename(path)}.steppe`);
  unlessMissing(() => unlinkSync(temporary));
  const file = openSync(temporary, "wx", rights.mode);
  try {
    writeFileSync(file, content);
    // Restore the mode bits that the umask cleared.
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

/** Throws in the same cases as `openInside`, and if the file exceeds `bytesMax`. */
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

/** Returns whether the file is executable now. Changes nothing unless `path` is a regular file inside `root`. */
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
