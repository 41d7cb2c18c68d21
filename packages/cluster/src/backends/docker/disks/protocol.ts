// What the host and the container that serves the disks agree on.
import type { Disk, DiskChange, DiskReply, DiskRule, RuleHit } from "../../../disks/disks.ts";

/** The container's name within its cluster. */
export const DISK_SERVER = "disk-server";

/** A running container, by the ID of its first process, and a disk that it should have. */
export interface DiskUse {
  readonly pid: number;
  readonly disk: Disk;
}

export interface Commands {
  ping(): void;
  /** As in `DiskServer`. The paths are those of the engine's machine. */
  changeDisks(disks: readonly Disk[], change: DiskChange): Promise<DiskReply>;
  impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]>;
  /** For each use, as `isMountedIn` of `DiskServer`. Null if the process was not found. */
  areMounted(uses: readonly DiskUse[]): (boolean | null)[];
  /** The engine cannot remove a volume that has a mount on it. */
  unmountAll(): Promise<void>;
}
