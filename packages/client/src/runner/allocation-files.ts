// Where an allocation keeps its files.
import { closeSync, constants, fchmodSync, fchownSync, lstatSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import type { Filesystem } from "../drivers/driver.ts";
import { userNamed } from "../users.ts";

export interface TaskRights {
  readonly filesystem: Filesystem;
  /** Empty: the agent's, or the image's. */
  readonly user: string;
  /** A task of the allocation runs as another user of the host. */
  readonly isOpen: boolean;
}

/** Of one allocation: `alloc/` is shared by its tasks, beside it one directory a task. */
export class AllocationDir {
  readonly root: string;

  constructor(allocDir: string, allocId: string) {
    this.root = join(allocDir, allocId);
  }

  get shared(): string {
    return join(this.root, "alloc");
  }

  get logs(): string {
    return join(this.shared, "logs");
  }

  get supervisor(): string {
    return join(this.root, ".supervisor");
  }

  task(name: string): string {
    return join(this.root, name);
  }

  /**
   * Whoever a task runs as may write to its directories. Who may get that far is decided above them: a container is given
   * them by the engine, so that no other user of the host needs to see them.
   */
  build(task: string, { filesystem, user, isOpen }: TaskRights): void {
    makeDir(this.root, isOpen ? 0o711 : 0o700);
    makeDir(this.shared, 0o755);
    makeDir(this.logs, 0o755);
    for (const dir of ["data", "tmp"]) makeDir(join(this.shared, dir), 0o777);
    makeDir(this.supervisor, 0o700);
    makeDir(this.task(task), filesystem === "image" ? 0o700 : 0o755);
    const owner = filesystem === "host" && user !== "" ? userNamed(user) : undefined;
    for (const dir of ["local", "tmp", "secrets"]) {
      const path = join(this.task(task), dir);
      makeDir(path, filesystem !== "host" ? 0o777 : dir === "secrets" ? 0o700 : 0o755, owner);
    }
  }
}

/** The process's umask has no say. A task may have put a link in the directory's place; its target is left alone. */
function makeDir(path: string, mode: number, owner?: { readonly uid: number; readonly gid: number }): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  mkdirSync(path, { recursive: true });
  const dir = openSync(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    fchmodSync(dir, mode);
    if (owner !== undefined) fchownSync(dir, owner.uid, owner.gid);
  } finally {
    closeSync(dir);
  }
}
