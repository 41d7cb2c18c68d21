// Writes into a directory that tasks can write to as well. A task may put a link where a file is to go, at any moment,
// so each folder on the way is opened, looked at, and gone on from by what was opened.
import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative, sep } from "node:path";

export interface FileRights {
  readonly mode: number;
  /** Default: the agent's own. */
  readonly uid?: number;
  readonly gid?: number;
}

/** Of paths as they are written; links are not looked at. */
export function isInside(root: string, path: string): boolean {
  const inside = relative(root, path);
  return inside !== ".." && !inside.startsWith(`..${sep}`);
}

/** Replaces the file in one step, with its folders made. Throws when `path` leaves `root`, by `..` or through a link. */
export function writeInside(root: string, path: string, content: string | Uint8Array, rights: FileRights): void {
  withFolder(root, dirname(path), (folder) => {
    const temporary = join(folder, `.${basename(path)}.new`);
    rmSync(temporary, { force: true });
    const file = openSync(temporary, "wx", rights.mode);
    try {
      writeFileSync(file, content);
      // What the process's umask took away.
      fchmodSync(file, rights.mode);
      if (rights.uid !== undefined || rights.gid !== undefined) fchownSync(file, rights.uid ?? -1, rights.gid ?? -1);
      renameSync(temporary, join(folder, basename(path)));
    } catch (error) {
      rmSync(temporary, { force: true });
      throw error;
    } finally {
      closeSync(file);
    }
  });
}

/** Throws when the file is outside of `root`, by its path or through a link, is no file, or is too large. */
export function readInside(root: string, path: string, bytesMax: number): Buffer {
  // Not held up by a pipe that nobody writes to.
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    if (!isInside(realpathSync(root), realpathSync(pinned(file, path)))) {
      throw new Error(`${path} escapes the allocation's directory`);
    }
    const info = fstatSync(file);
    if (!info.isFile()) throw new Error(`${path} is not a file`);
    if (info.size > bytesMax) throw new Error(`${path} is larger than ${bytesMax} bytes`);
    return readFileSync(file);
  } finally {
    closeSync(file);
  }
}

/** False, and nothing changes, unless the path is a file inside `root`. */
export function makeExecutableInside(root: string, path: string): boolean {
  if (!isInside(root, path)) return false;
  let file: number | undefined;
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const info = fstatSync(file);
    if (!info.isFile() || !isInside(realpathSync(root), realpathSync(pinned(file, path)))) return false;
    if ((info.mode & 0o555) !== 0o555) fchmodSync(file, (info.mode & 0o777) | 0o555);
    return true;
  } catch {
    return false;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Makes the folder where it is missing, and calls `use` with a name of it that stays right whatever is renamed. */
export function withFolder(root: string, path: string, use: (folder: string) => void): void {
  const escapes = () => new Error(`${path} escapes the allocation's directory`);
  if (!isInside(root, path)) throw escapes();
  const top = realpathSync(root);
  let at = root;
  let opened = openFolder(root);
  try {
    for (const part of relative(root, path).split(sep)) {
      if (part === "") continue;
      at = join(pinned(opened, at), part);
      mkdirSync(at, { recursive: true });
      const inner = openFolder(at);
      closeSync(opened);
      opened = inner;
      if (!isInside(top, realpathSync(pinned(opened, at)))) throw escapes();
    }
    use(pinned(opened, at));
  } finally {
    closeSync(opened);
  }
}

function openFolder(path: string): number {
  return openSync(path, constants.O_RDONLY | constants.O_DIRECTORY);
}

/** Where the system has no such names, as macOS, a link that is changed within this moment is not noticed. */
function pinned(opened: number, path: string): string {
  const name = `/proc/self/fd/${opened}`;
  return existsSync(name) ? name : path;
}
