// Mounts lossy disks over their real directories, in this process's mount namespace. It runs in the hub, or in a container.
//
// After a power loss has undone the unsynced changes, the disk is mounted anew, which empties the kernel's caches.
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { Worker } from "node:worker_threads";
import { createMutex } from "@steppe/model/mutex";
import { corrupt } from "./corrupt.ts";
import type { DiskThreadData } from "./disk-thread.ts";
import type { Disk, DiskChange, DiskOutcome, FileDamage, LastWrite } from "./disks.ts";
import { fileOf, O_PATH } from "./inodes.ts";
import { detach, FILE_SYSTEM, mountFuse } from "./linux.ts";

/** Sources run as TypeScript, and builds as JavaScript. */
const THREAD = new URL(`./disk-thread.${import.meta.url.endsWith(".ts") ? "ts" : "js"}`, import.meta.url);

export class DiskServer {
  /** By path. */
  readonly #mounts = new Map<string, Mount>();
  /** By the path of the disk, and then by allocation. They outlast a mount. */
  readonly #lastWrites = new Map<string, Map<string | undefined, LastWrite>>();
  readonly #inOrder = createMutex();

  /** Except for `mount` and `sync`, nothing may be using the disks. Only those that were mounted are so afterwards. */
  change(disks: readonly Disk[], change: DiskChange): Promise<DiskOutcome> {
    return this.#inOrder(async () => {
      const mounts = disks.flatMap(({ path }) => this.#mounts.get(path) ?? []);
      const isMounted = ({ path }: Disk): boolean => this.#mounts.has(path);
      if (change.kind === "mount") {
        await this.#mount(disks.filter((it) => !isMounted(it)));
        return { damage: [] };
      }
      const stray = disks.find((it) => change.kind === "power-loss" && !isMounted(it));
      if (stray !== undefined) throw new Error(`the disk of ${stray.machine} is not mounted: restart it first`);
      try {
        const lost = await Promise.all(mounts.map((it) => this.#changeMount(it, change)));
        if (change.kind !== "power-loss") return { damage: change.kind === "corrupt" ? corrupt(disks, change) : [] };
        const lastWrites = disks.flatMap(({ path }) => [...(this.#lastWrites.get(path)?.values() ?? [])]);
        return { damage: lost.flat(), lastWrites };
      } finally {
        if (change.kind !== "sync") await this.#mount(mounts.map(({ disk }) => disk));
      }
    });
  }

  /** Whether the process, in whatever mount namespace, has the disk's current mount. Undefined if it has exited. */
  isMountedIn(pid: number, { path }: Disk): boolean | undefined {
    const device = mountsOf("self")?.findLast((it) => it.path === path)?.device;
    return mountsOf(pid)?.some((it) => it.device === device);
  }

  /** Also what an earlier process has left mounted at these paths. */
  unmountAll(paths: readonly string[]): Promise<void> {
    return this.#inOrder(async () => {
      await Promise.all([...this.#mounts.values()].map((it) => it.change({ kind: "remount" })));
      this.#mounts.clear();
      for (const { path } of mountsOf("self") ?? []) if (paths.includes(path)) detach(path);
    });
  }

  async #changeMount(mount: Mount, change: DiskChange): Promise<readonly FileDamage[]> {
    const { damage, lastWrites = [] } = await mount.change(change);
    const known = this.#lastWrites.get(mount.disk.path) ?? new Map<string | undefined, LastWrite>();
    for (const write of lastWrites) known.set(write.allocation, write);
    this.#lastWrites.set(mount.disk.path, known);
    return damage;
  }

  async #mount(disks: readonly Disk[]): Promise<void> {
    for (const { path } of disks) this.#mounts.delete(path);
    await Promise.all(disks.map(async (disk) => this.#mounts.set(disk.path, await Mount.open(disk))));
  }
}

class Mount {
  readonly disk: Disk;
  readonly #thread: Worker;
  /** Rejects if the thread has failed. */
  readonly #ended: Promise<unknown>;
  /** A descriptor of the mount, which leads there even after its directory was deleted. */
  readonly #top: number;

  private constructor(data: DiskThreadData) {
    const { disk, device, root } = data;
    this.disk = disk;
    this.#top = openSync(disk.path, O_PATH);
    this.#thread = new Worker(THREAD, { workerData: data });
    this.#ended = once(this.#thread, "exit").finally(() => {
      detach(fileOf({ fd: this.#top }));
      for (const fd of [device, root, this.#top]) closeSync(fd);
    });
    this.#ended.catch((error) => console.error(error));
  }

  static async open(disk: Disk): Promise<Mount> {
    const { path } = disk;
    mkdirSync(path, { recursive: true });
    const [device, root] = [openSync("/dev/fuse", "r+"), openSync(path, O_PATH)];
    mountFuse(path, device);
    const mount = new Mount({ disk, device, root });
    await once(mount.#thread, "message");
    return mount;
  }

  /** Any change but `sync` ends the mount. */
  async change(change: DiskChange): Promise<DiskOutcome> {
    const reply = once(this.#thread, "message");
    this.#thread.postMessage(change);
    const woken = statfs(fileOf({ fd: this.#top }));
    const [[outcome]] = await Promise.all([reply, woken]);
    if (change.kind !== "sync") await this.#ended;
    return outcome;
  }
}

/** The lossy disks that a process has mounted. Undefined if it has exited. */
function mountsOf(pid: number | "self"): { device: string; path: string }[] | undefined {
  const unescaped = (path: string): string =>
    path.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
  try {
    const lines = readFileSync(`/proc/${pid}/mountinfo`, "utf8").split("\n");
    return lines.flatMap((line) => {
      const [, , device = "", , path = ""] = line.split(" ");
      return line.includes(` - ${FILE_SYSTEM} `) ? { device, path: unescaped(path) } : [];
    });
  } catch (error) {
    if (["ENOENT", "ESRCH", "EINVAL"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}
