// The layout and permissions of an allocation's directory.
import { chmodSync, chownSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Filesystem } from "../drivers/driver.ts";
import { Pinned } from "../inside-dir.ts";
import { userNamed } from "../users.ts";

export interface TaskRights {
  readonly filesystem: Filesystem;
  /** The task's user. Empty means the agent's user, or the image's. */
  readonly user: string;
  /** Whether other host users may traverse the allocation's directory, because one of its tasks runs as such a user. */
  readonly isOpen: boolean;
}

/** An allocation's directory. It holds one directory per task, and `alloc/`, which the tasks share. */
export class AllocationDir {
  readonly root: string;
  /**
   * Holds the agent's private files about the tasks. It is outside `root`, which a container may mount, but on the same
   * file system, so that downloads can be moved from here into `root`.
   */
  readonly supervisor: string;

  constructor(allocDir: string, allocId: string) {
    this.root = join(allocDir, allocId);
    this.supervisor = join(allocDir, ".supervisor", allocId);
  }

  get shared(): string {
    return join(this.root, "alloc");
  }

  get logs(): string {
    return join(this.shared, "logs");
  }

  task(name: string): string {
    return join(this.root, name);
  }

  /**
   * Creates a task's directories, writable for whichever user the task runs as. Their parent directories restrict
   * access: the engine mounts them into a container, so no other host user needs to reach them.
   */
  build(task: string, { filesystem, user, isOpen }: TaskRights): void {
    mkdirSync(this.root, { recursive: true });
    chmodSync(this.root, isOpen ? 0o711 : 0o700);
    mkdirSync(this.supervisor, { recursive: true, mode: 0o700 });
    using root = new Pinned(this.root);
    makeDir(root, "alloc", { mode: 0o755, children: { logs: { mode: 0o755 }, data: OPEN, tmp: OPEN } });
    const owner = filesystem === "host" && user !== "" ? userNamed(user) : undefined;
    const own = (mode: number): Layout => (filesystem === "host" ? { mode, owner } : OPEN);
    const children = { local: own(0o755), tmp: own(0o755), secrets: own(0o700) };
    makeDir(root, task, { mode: filesystem === "image" ? 0o700 : 0o755, owner, children });
  }
}

interface Layout {
  readonly mode: number;
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  readonly children?: Readonly<Record<string, Layout>>;
}

const OPEN: Layout = { mode: 0o777 };

/** Creates a tree with exact modes, ignoring the umask. Skips a directory that a task has replaced with a symlink. */
function makeDir(parent: Pinned, name: string, { mode, owner, children = {} }: Layout): void {
  using dir = parent.ensure(name);
  if (dir.info.isSymbolicLink()) return;
  if (!dir.info.isDirectory()) throw new Error(`${dir.path} is not a directory`);
  chmodSync(dir.handle, mode);
  if (owner !== undefined) chownSync(dir.handle, owner.uid, owner.gid);
  for (const [child, layout] of Object.entries(children)) makeDir(dir, child, layout);
}
