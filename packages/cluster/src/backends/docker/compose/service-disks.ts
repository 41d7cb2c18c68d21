// Which of the mounts of a project's containers are disks that faults act on. Pure.
import { posix } from "node:path";
import type { Disk, Uncovered } from "../../../disks/disks.ts";
import { isIn } from "../../../links/rules.ts";
import type { DiskUse } from "../disks/protocol.ts";

export interface DiskUser {
  /** `db-1`. */
  readonly name: string;
  readonly machine: string | undefined;
  /** Of its first process. 0 while it has none. */
  readonly pid: number;
  /** It has a process, or its restart policy is about to give it one. */
  readonly isUp: boolean;
  /** It is a task that others wait for, such as one that prepares a volume. */
  readonly completes: boolean;
  readonly mounts: readonly DiskMount[];
}

export interface DiskMount {
  readonly target: string;
  readonly isWritable: boolean;
  readonly isFile: boolean;
  /** In the engine's machine: the directory of the volume that it is, or is a part of. Else the user's own path. */
  readonly path: string;
  readonly isVolume: boolean;
}

export class ServiceDisks {
  readonly #users: readonly DiskUser[];

  constructor(users: readonly DiskUser[]) {
    this.#users = users;
  }

  /** The volumes that the target's services write to. Default: those of all services under faults. */
  of(target?: string): Disk[] {
    const disks = new Map<string, Disk>();
    for (const { machine = "", mounts } of this.#in(target).sort((a, b) => Number(b.completes) - Number(a.completes))) {
      for (const { path, target: at, isFile } of mounts.filter(isWrittenVolume))
        disks.set(path, { machine, path, prefix: isFile ? posix.dirname(at) : at, isNode: false });
    }
    return [...disks.values()];
  }

  /** A disk cannot be changed under a container that goes on running. */
  losable(target: string): Disk[] {
    return this.of(target).filter((it) => this.#survivor(target, it) === undefined);
  }

  /** A container that is up, and has the disk. */
  holderOf({ path }: Pick<Disk, "path">, among: readonly DiskUser[] = this.#users): DiskUser | undefined {
    return among.find(({ isUp, mounts }) => isUp && mounts.some((it) => it.path === path));
  }

  /** Each disk with each running container that should have it. */
  uses(target?: string): DiskUse[] {
    return this.of(target).flatMap((disk) =>
      this.#in(target).flatMap(({ pid, mounts }) =>
        pid > 0 && mounts.some((it) => it.path === disk.path) ? { pid, disk } : [],
      ),
    );
  }

  /** Why a power loss of the target would say nothing about its services' data. */
  uncovered(target: string): Uncovered[] {
    const lost = new Set(this.losable(target).map(({ path }) => path));
    const hit = this.#in(target).filter(({ isUp }) => isUp);
    // A single file is mostly configuration.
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

  /** Throws if a service of the target still runs, or if all that it writes to is out of reach. */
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
