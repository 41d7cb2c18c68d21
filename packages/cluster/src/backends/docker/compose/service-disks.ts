// Decides which mounts of a Compose project's containers are subject to disk faults. Pure.
import { posix } from "node:path";
import type { Disk, Uncovered } from "../../../disks/disks.ts";
import { isIn } from "../../../links/rules.ts";
import type { DiskUse } from "../disks/protocol.ts";

export interface DiskUser {
  /** The container's short name, such as `db-1`. */
  readonly name: string;
  readonly machine: string | undefined;
  /** The PID of the container's main process, or 0 while it is down. */
  readonly pid: number;
  /** Whether the container is running, paused, or about to be restarted by its restart policy. */
  readonly isUp: boolean;
  /** Whether other services wait for this container to complete, as when it prepares a volume. */
  readonly completes: boolean;
  readonly mounts: readonly DiskMount[];
}

export interface DiskMount {
  readonly target: string;
  readonly isWritable: boolean;
  readonly isFile: boolean;
  /** For a volume or a part of one, the volume's directory on the Docker host. Otherwise the user's own path. */
  readonly path: string;
  readonly isVolume: boolean;
}

export class ServiceDisks {
  readonly #users: readonly DiskUser[];

  constructor(users: readonly DiskUser[]) {
    this.#users = users;
  }

  /**
   * The volumes that the services in `target`, such as a region or one service, write to. Without a `target`, those of
   * all services that are assigned to a region.
   */
  of(target?: string): Disk[] {
    const disks = new Map<string, Disk>();
    for (const { machine = "", mounts } of this.#in(target).sort((a, b) => Number(b.completes) - Number(a.completes))) {
      for (const { path, target: at, isFile } of mounts.filter(isWrittenVolume))
        disks.set(path, { machine, path, prefix: isFile ? posix.dirname(at) : at, isNode: false });
    }
    return [...disks.values()];
  }

  /**
   * The volumes that a disk fault on `target`, such as a region or service, may damage. Excludes volumes that a running
   * container outside the target also mounts.
   */
  losable(target: string): Disk[] {
    return this.of(target).filter((it) => this.#survivor(target, it) === undefined);
  }

  /** Finds a container that is up and mounts the disk. */
  holderOf({ path }: Pick<Disk, "path">, among: readonly DiskUser[] = this.#users): DiskUser | undefined {
    return among.find(({ isUp, mounts }) => isUp && mounts.some((it) => it.path === path));
  }

  /** Pairs each of the target's disks with each running container that should have it mounted. */
  uses(target?: string): DiskUse[] {
    return this.of(target).flatMap((disk) =>
      this.#in(target).flatMap(({ pid, mounts }) =>
        pid > 0 && mounts.some((it) => it.path === disk.path) ? { pid, disk } : [],
      ),
    );
  }

  /** Why a `power-loss` of the target could not drop its services' unsynced writes, as when they use no volume. */
  uncovered(target: string): Uncovered[] {
    const lost = new Set(this.losable(target).map(({ path }) => path));
    const hit = this.#in(target).filter(({ isUp }) => isUp);
    // Single-file mounts are ignored, because they are usually configuration.
    const directoriesOf = ({ mounts }: DiskUser) => mounts.filter(({ isWritable, isFile }) => isWritable && !isFile);
    const reasons = hit.flatMap((user) => {
      const isCovered = directoriesOf(user).some(({ path }) => lost.has(path));
      return directoriesOf(user).flatMap((mount) => {
        const because = (why: string): Uncovered => ({
          mount: mount.target,
          reason: `${mount.target} of ${user.name} cannot lose power, because ${why}`,
        });
        if (!mount.isVolume) return because(`it is your own ${mount.path}: choose copy or empty with -compose-mounts`);
        const survivor = isCovered ? undefined : this.#survivor(target, mount);
        return survivor
          ? because(`${survivor.name} goes on using it: crash that first, or cut the power of their region`)
          : [];
      });
    });
    if (reasons.length > 0 || hit.length === 0 || hit.some((it) => directoriesOf(it).length > 0)) return reasons;
    const names = hit.map(({ name }) => name).join(", ");
    return [
      {
        reason: `there is no volume in ${names}, and a container's own files cannot lose power: keep the data in a volume, or use crash`,
      },
    ];
  }

  /**
   * Throws if a running container uses the target's volumes, or if the target writes only to bind mounts of the user's
   * own files, which `corrupt` does not touch.
   */
  checkCorruptible(target: string, hasOtherDisks: boolean): void {
    const disks = this.of(target);
    const hasNone = !hasOtherDisks && this.losable(target).length === 0;
    const [holder] = disks.flatMap((it) => this.holderOf(it, hasNone ? this.#users : this.#in(target)) ?? []);
    if (holder !== undefined)
      throw new Error(`cannot corrupt ${target}: ${holder.machine ?? holder.name} is running, so crash it first`);
    const shared = this.#in(target).flatMap(({ mounts }) => mounts.filter((it) => it.isWritable && !it.isVolume));
    if (hasNone && shared[0] !== undefined)
      throw new Error(
        `cannot corrupt ${target}: it writes to your own ${shared[0].path}, so choose copy or empty with -compose-mounts`,
      );
  }

  #in(target: string | undefined): DiskUser[] {
    return this.#users.filter(({ machine }) => machine !== undefined && isIn(target ?? machine, machine));
  }

  #survivor(target: string, disk: Pick<Disk, "path">): DiskUser | undefined {
    const hit = this.#in(target);
    return this.holderOf(
      disk,
      this.#users.filter((it) => !hit.includes(it)),
    );
  }
}

function isWrittenVolume({ isVolume, isWritable }: DiskMount): boolean {
  return isVolume && isWritable;
}
