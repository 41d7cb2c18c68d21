// The protocol between the host and the disk server: the container that serves FUSE file systems for disk faults.
import type { Disk, DiskChange, DiskOutcome, DiskRule, LastWrite, RuleHit } from "../../../disks/disks.ts";

/** The container's name within its cluster. */
export const DISK_SERVER = "disk-server";

/** A running container, identified by its main process's PID, and a disk that it should have mounted. */
export interface DiskUse {
  readonly pid: number;
  readonly disk: Disk;
}

export interface Commands {
  ping(): void;
  /** Mounts, remounts, syncs or corrupts the disks, or cuts their power. The disks' paths are on the Docker host. */
  changeDisks(disks: readonly Disk[], change: DiskChange): Promise<DiskOutcome>;
  impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]>;
  /** The last writes to the disk at this path of the Docker host. Null if the disk is not mounted. */
  lastWrites(path: string): Promise<LastWrite[] | null>;
  /** For each pair of process and disk, whether the process has the disk mounted. Null if the process was not found. */
  areMounted(uses: readonly DiskUse[]): (boolean | null)[];
  /** Needed before cleanup, because Docker cannot remove a volume that has a mount on it. */
  unmountAll(): Promise<void>;
}
