// Tells which files have changed. Node's events only prompt a scan, because they are late and depend on how a file is
// saved, while a scan at the end of a build tells exactly what changed during it.
import { type FSWatcher, readdirSync, realpathSync, watch } from "node:fs";
import { basename, dirname, join, matchesGlob, relative, resolve, sep } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { statOf } from "../job-file/matching-files.ts";

/** Writes that are closer together count as one save. */
const QUIET_MS = 50;
/** Names in a watched directory: hidden files, the backups of editors, dependencies, and what Python caches. */
const SKIPPED = /^[.#]|~$|^node_modules$|^__pycache__$/;
/** The system's limits on watches. Any other error concerns one directory, which is gone or unreadable. */
const LIMITS = ["ENOSPC", "EMFILE"];

interface Listener {
  /** The paths are relative to the working directory. */
  changed(paths: readonly string[]): void;
  warn(message: string): void;
}

export class WatchedFiles {
  readonly #ignored: readonly string[];
  readonly #listener: Listener;
  readonly #roots = new Set<string>();
  #stamps = new Map<string, string>();
  #watchers = new Map<string, FSWatcher | undefined>();
  #timer: NodeJS.Timeout | undefined;
  #hasWarned = false;

  /** `ignored` has glob patterns, each for a name or for a path from the working directory. */
  constructor(ignored: readonly string[], listener: Listener) {
    this.#ignored = ignored.map((pattern) => relative(".", pattern));
    this.#listener = listener;
  }

  /** Watches a file, or a directory with everything below it. It need not exist. */
  add(path: string): void {
    const root = resolve(path);
    if (this.#roots.has(root)) return;
    this.#roots.add(root);
    this.#stamps = new Map([...this.#scan([root], this.#watchers), ...this.#stamps]);
  }

  /** Reports the changes since the last scan, and returns whether there were any. */
  check(): boolean {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const [before, watchers] = [this.#stamps, this.#watchers];
    this.#watchers = new Map();
    this.#stamps = this.#scan(this.#roots, watchers);
    for (const [key, watcher] of watchers) if (!this.#watchers.has(key)) watcher?.close();
    const all = new Set([...before.keys(), ...this.#stamps.keys()]);
    const paths = [...all].filter((path) => before.get(path) !== this.#stamps.get(path));
    if (paths.length > 0) this.#listener.changed(paths.map((path) => relative(".", path)));
    return paths.length > 0;
  }

  /** Waits for the end of a burst of saves. */
  async settle(signal: AbortSignal): Promise<void> {
    do await sleep(QUIET_MS);
    while (!signal.aborted && this.check());
  }

  close(): void {
    clearTimeout(this.#timer);
    for (const watcher of this.#watchers.values()) watcher?.close();
  }

  /** Each directory is watched before it is read, so that no change falls between the two. */
  #scan(roots: Iterable<string>, open: ReadonlyMap<string, FSWatcher | undefined>): Map<string, string> {
    const stamps = new Map<string, string>();
    const listen = (folder: string, name?: string) => {
      // A directory that is created anew needs a new watcher, and may have the old inode number.
      const key = [folder, name, statOf(folder)?.ctimeMs].join("\0");
      if (!this.#watchers.has(key)) this.#watchers.set(key, open.get(key) ?? this.#watch(folder, name));
    };
    const listenAbove = (path: string) => {
      for (let at = path; at !== dirname(at) && !(process.cwd() + sep).startsWith(at + sep); at = dirname(at))
        listen(dirname(at), basename(at));
    };
    /** `parents` has the inodes above the path, to which a link may lead back. */
    const visit = (path: string, isLink: boolean, parents: readonly string[]) => {
      if (this.#isIgnored(path)) return;
      if (isLink) listenAbove(orElse(() => realpathSync(path), path));
      const stat = statOf(path);
      if (stat?.isFile()) stamps.set(path, [stat.ino, stat.mtimeMs, stat.size, stat.mode].join());
      if (!stat?.isDirectory() || parents.includes(`${stat.dev}:${stat.ino}`)) return;
      listen(path);
      const chain = [...parents, `${stat.dev}:${stat.ino}`];
      for (const entry of orElse(() => readdirSync(path, { withFileTypes: true }), []))
        if (!SKIPPED.test(entry.name)) visit(join(path, entry.name), entry.isSymbolicLink(), chain);
    };
    for (const root of roots) {
      listenAbove(root);
      visit(root, true, []);
    }
    return stamps;
  }

  /** Watches all entries of a directory, or only the one named. */
  #watch(folder: string, only: string | undefined): FSWatcher | undefined {
    const matters = (name: string) =>
      only === undefined ? !SKIPPED.test(name) && !this.#isIgnored(join(folder, name)) : name === only;
    try {
      return watch(folder, (_, name) => {
        if (name === null || matters(name)) this.#timer ??= setTimeout(() => this.check(), QUIET_MS);
      }).on("error", () => this.check());
    } catch (error) {
      const { code = "", message } = error as NodeJS.ErrnoException;
      if (!LIMITS.includes(code) || this.#hasWarned) return undefined;
      this.#hasWarned = true;
      this.#listener.warn(`Some changes will be missed: ${message}. Exclude large directories with -watch-ignore.`);
      return undefined;
    }
  }

  #isIgnored(path: string): boolean {
    return this.#ignored.some((it) => matchesGlob(basename(path), it) || matchesGlob(relative(".", path), it));
  }
}

/** A file can vanish, or be unreadable, at any moment of a scan. */
function orElse<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
