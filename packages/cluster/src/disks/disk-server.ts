// Mounts lossy disks over their real directories, in this process's mount namespace. The disk server runs in the hub,
// or in a container.
//
// After a power loss has undone the unsynced changes, the disk is remounted, which empties the kernel's caches.
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, write } from "node:fs";
import { statfs } from "node:fs/promises";
import { Worker } from "node:worker_threads";
import { createMutex } from "@steppe/concurrency";
import { corrupt } from "./corrupt.ts";
import type { DiskThreadData, ThreadReply, ThreadRequest } from "./disk-thread.ts";
import type { Disk, DiskChange, DiskOutcome, DiskRule, FileDamage, LastWrite, RuleHit } from "./disks.ts";
import { evictionOf } from "./fuse.ts";
import { addHit, type CountedRule } from "./impairments.ts";
import { fileOf, O_PATH } from "./inodes.ts";
import { detach, FILE_SYSTEM, mountFuse } from "./linux.ts";

/** The thread's module is TypeScript when Steppe runs from source, and JavaScript in a build. */
const THREAD = new URL(`./disk-thread.${import.meta.url.endsWith(".ts") ? "ts" : "js"}`, import.meta.url);

export class DiskServer {
  /** Keyed by disk path. */
  readonly #mounts = new Map<string, Mount>();
  /** The last write of a task or Compose service, by disk path and then allocation ID. Kept across remounts. */
  readonly #lastWrites = new Map<string, Map<string | undefined, LastWrite>>();
  readonly #hits = new Map<string, RuleHit>();
  readonly #inOrder = createMutex();
  #rules: readonly (DiskRule & CountedRule)[] = [];

  /**
   * Mounts, remounts, syncs or corrupts the disks, or simulates a power loss. Except for `mount` and `sync`, the disks
   * must not be in use, because the mounted ones are remounted.
   */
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
        return { damage: lost.flat(), lastWrites: disks.flatMap(({ path }) => this.#knownWrites(path)) };
      } finally {
        if (change.kind !== "sync") await this.#mount(mounts.map(({ disk }) => disk));
      }
    });
  }

  /**
   * Replaces the rules, which persist across remounts. `halting` lists the paths of the disks whose machines are about
   * to crash. Once the rules are in effect on every disk, resolves with their hits so far: the calls that they have
   * delayed or failed.
   */
  impair(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]> {
    return this.#inOrder(async () => {
      const matchesOf = (id: number): BigInt64Array =>
        this.#rules.find((it) => it.id === id)?.matches ?? new BigInt64Array(new SharedArrayBuffer(8));
      this.#rules = rules.map((it) => ({ ...it, matches: matchesOf(it.id) }));
      await this.#sendRules([...this.#mounts.keys()], halting);
      for (const [key, { id }] of this.#hits) if (!rules.some((it) => it.id === id)) this.#hits.delete(key);
      return [...this.#hits.values()];
    });
  }

  /** The last writes to the disk at `path`, which stays in use. Undefined if the disk is not mounted. */
  lastWrites(path: string): Promise<LastWrite[] | undefined> {
    return this.#inOrder(async () => {
      const mount = this.#mounts.get(path);
      if (mount === undefined) return undefined;
      await this.#changeMount(mount, { kind: "report" });
      return this.#knownWrites(path);
    });
  }

  /** Whether the process's mount namespace has the disk's current mount. Undefined if the process has exited. */
  isMountedIn(pid: number, { path }: Disk): boolean | undefined {
    const device = mountsOf("self")?.findLast((it) => it.path === path)?.device;
    return mountsOf(pid)?.some((it) => it.device === device);
  }

  /** Unmounts all disks, and any that an earlier disk server left mounted at `paths`. */
  unmountAll(paths: readonly string[]): Promise<void> {
    return this.#inOrder(async () => {
      await Promise.all([...this.#mounts.values()].map((it) => it.change({ kind: "remount" })));
      this.#mounts.clear();
      for (const { path } of mountsOf("self") ?? []) if (paths.includes(path)) detach(path);
    });
  }

  #knownWrites(path: string): LastWrite[] {
    return [...(this.#lastWrites.get(path)?.values() ?? [])];
  }

  async #sendRules(paths: readonly string[], halting: readonly string[]): Promise<void> {
    for (const mount of paths.flatMap((it) => this.#mounts.get(it) ?? [])) {
      const { path } = mount.disk;
      const rules = this.#rules.filter(({ disks }) => disks.some((it) => it.path === path));
      await this.#changeMount(mount, { kind: "impair", rules, isHalting: halting.includes(path) });
    }
  }

  async #changeMount(mount: Mount, change: ThreadRequest): Promise<readonly FileDamage[]> {
    const { damage, lastWrites, hits } = await mount.change(change);
    for (const hit of hits) addHit(this.#hits, hit);
    const known = this.#lastWrites.get(mount.disk.path) ?? new Map<string | undefined, LastWrite>();
    for (const write of lastWrites) known.set(write.allocation, write);
    this.#lastWrites.set(mount.disk.path, known);
    return damage;
  }

  async #mount(disks: readonly Disk[]): Promise<void> {
    for (const { path } of disks) this.#mounts.delete(path);
    await Promise.all(disks.map(async (disk) => this.#mounts.set(disk.path, await Mount.open(disk))));
    if (this.#rules.length > 0)
      await this.#sendRules(
        disks.map(({ path }) => path),
        [],
      );
  }
}

class Mount {
  readonly disk: Disk;
  readonly #thread: Worker;
  readonly #device: number;
  /** Rejects if the thread has failed. */
  readonly #ended: Promise<unknown>;
  /** A file descriptor of the mount's root, which stays usable even if the mount point is deleted. */
  readonly #top: number;

  private constructor(data: DiskThreadData) {
    const { disk, device, root } = data;
    this.disk = disk;
    this.#device = device;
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

  /**
   * Has the thread that serves the disk carry out a request, such as a power loss. Any request but `sync`, `impair`
   * and `report` also unmounts the disk.
   */
  async change(change: ThreadRequest): Promise<ThreadReply> {
    const reply = once(this.#thread, "message");
    this.#thread.postMessage(change);
    const woken = statfs(fileOf({ fd: this.#top }));
    const [[outcome]] = await Promise.all([reply, woken]);
    if (change.kind === "impair") {
      // Errors are ignored: the eviction fails for an inode that the kernel has already forgotten.
      for (const id of outcome.cached) await new Promise((done) => write(this.#device, evictionOf(id), done));
    } else if (change.kind !== "sync" && change.kind !== "report") await this.#ended;
    return outcome;
  }
}

/** The mounts of Steppe's FUSE file system in a process's mount namespace. Undefined if the process has exited. */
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
