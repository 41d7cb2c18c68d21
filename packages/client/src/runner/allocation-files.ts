// Where an allocation keeps its files.
import { chmodSync, chownSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Filesystem } from "../drivers/driver.ts";
import { Pinned } from "../inside-dir.ts";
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
  /**
   * The agent's own files about the tasks. Not below `root`, which a container may mount, but on the same file system:
   * downloads are moved from here.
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
   * Whoever a task runs as may write to its directories. Who may get that far is decided above them: a container is given
   * them by the engine, so that no other user of the host needs to see them.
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
    makeDir(root, task, { mode: filesystem === "image" ? 0o700 : 0o755, children });
  }
}

interface Layout {
  readonly mode: number;
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  readonly children?: Readonly<Record<string, Layout>>;
}

const OPEN: Layout = { mode: 0o777 };

/** The process's umask has no say. A task may have put a link in the directory's place; its target is left alone. */
function makeDir(parent: Pinned, name: string, { mode, owner, children = {} }: Layout): void {
  using dir = parent.ensure(name);
  if (dir.info.isSymbolicLink()) return;
  if (!dir.info.isDirectory()) throw new Error(`${dir.path} is not a directory`);
  chmodSync(dir.handle, mode);
  if (owner !== undefined) chownSync(dir.handle, owner.uid, owner.gid);
  for (const [child, layout] of Object.entries(children)) makeDir(dir, child, layout);
}
