// What a task must not see of the host paths that are mounted in its root.
import { lstatSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { isInside } from "../../inside-dir.ts";
import type { Account } from "../../users.ts";

export interface HostEntry {
  readonly path: string;
  readonly isFolder: boolean;
}

export class HostView {
  readonly #roots: readonly string[];
  /** A bind mount of a root leaves out the file systems that are mounted below it. */
  readonly #mountPoints: readonly string[];

  /** `roots` are the mounted directories. */
  constructor(roots: readonly string[]) {
    this.#roots = roots;
    const points = readFileSync("/proc/self/mountinfo", "utf8")
      .split("\n")
      .map((line) =>
        (line.split(" ")[4] ?? "/").replace(/\\(\d{3})/g, (_, it) => String.fromCharCode(Number(`0o${it}`))),
      );
    this.#mountPoints = points.filter((point) => roots.some((root) => isBelow(root, point)));
  }

  isMountPoint(path: string): boolean {
    return this.#mountPoints.includes(path);
  }

  #shows(path: string): boolean {
    return this.#roots.some((it) => isBelow(it, path)) && !this.#mountPoints.some((it) => isBelow(it, path));
  }

  /** Those of the paths that a task would see, with symlinks resolved, and without those inside another. */
  visible(paths: readonly string[]): HostEntry[] {
    const real = paths.flatMap((path) => unlessMissing(() => realpathSync(path)) ?? []);
    const shown = [...new Set(real)].filter((path) => this.#shows(path));
    return shown
      .filter((path) => !shown.some((other) => isBelow(other, path)))
      .map((path) => ({ path, isFolder: lstatSync(path).isDirectory() }));
  }

  /** The entries below `folder` that the user may not read. A task's capabilities would bypass their permissions. */
  *unreadable(user: Account, folder: string): Generator<HostEntry> {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      const info = entry.isSymbolicLink() ? undefined : lstatSync(path, { throwIfNoEntry: false });
      if (info === undefined) continue;
      const rights = info.mode >> (info.uid === user.uid ? 6 : user.groups.includes(info.gid) ? 3 : 0);
      const isFolder = info.isDirectory();
      if ((rights & (isFolder ? 1 : 4)) === 0) yield { path, isFolder };
      else if (isFolder && !this.isMountPoint(path)) yield* this.unreadable(user, path);
    }
  }
}

const isBelow = (folder: string, path: string): boolean => folder !== path && isInside(folder, path);
