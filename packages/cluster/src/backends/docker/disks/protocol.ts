// What the host and the container that serves the disks agree on.
import type { Disk, DiskChange, FileDamage } from "../../../disks/disks.ts";

/** The container's name within its cluster. */
export const DISK_SERVER = "disk-server";

export interface Commands {
  ping(): void;
  /** As in `DiskServer`. The paths are those of the engine's machine. */
  changeDisks(disks: readonly Disk[], change: DiskChange): Promise<FileDamage[]>;
  /** The engine cannot remove a volume that has a mount on it. */
  unmountAll(): Promise<void>;
}
