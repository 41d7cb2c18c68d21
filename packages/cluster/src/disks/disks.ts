// Types and helpers that a cluster shares with its disk server, which serves data directories over FUSE so that faults
// can slow them, fail them or drop their unsynced writes. The web UI loads this file, so it must not import Node's
// modules.
import { counted } from "@steppe/model/text";

/** A directory that a machine stores data in. */
export interface Disk {
  /** Such as `eu/client-1`, or `eu/service:db/1`. */
  readonly machine: string;
  readonly path: string;
  /** Prepended to the disk's file paths in reports. Empty for the data directory of a process. */
  readonly prefix: string;
  /** Whether the disk is the data directory of a node agent. */
  readonly isNode: boolean;
  /** For a volume of Compose services: their writable mounts of it, which take precedence over `machine` and `prefix`. */
  readonly mounts?: readonly MountedPart[];
}

export interface MountedPart extends Pick<Disk, "machine"> {
  /** The directory or file that is mounted, relative to the disk. Empty for the whole disk. */
  readonly part: string;
  /** The mount point in the container. */
  readonly target: string;
}

/** Which file `corrupt` damages, and how. */
export interface Corruption {
  /**
   * A glob for the end of the file's path, such as `*.wal` or `pg_wal/0*`. Default: any file; on a node, any file of a
   * task.
   */
  readonly files?: string;
  /** How many bits to flip. Default: 1. */
  readonly bits?: number;
  /** Truncates the file instead of flipping bits. */
  readonly truncate?: boolean;
  /** Seeds the choice of the file, and of the position in it. Default: 1. */
  readonly seed?: number;
}

/** What survives a `power-loss` besides what was synced. */
export interface PowerLossOptions {
  /** Lets some unsynced data survive or be torn. Default: all of it is lost. */
  readonly seed?: number;
  /**
   * If true, syncing one file also makes the earlier creations, renames and removals of other files durable, as ext4's
   * journal does.
   */
  readonly ext4?: boolean;
}

/** Which calls `slow-disk` delays. */
export interface SlowDiskOptions {
  readonly latencyMs: number;
  /** Delays every write too. Default: only syncs. */
  readonly writes?: boolean;
}

/** Which calls `fail-disk` fails. Default: all syncs. */
export interface FailDiskOptions {
  /** Fails writes instead of syncs. */
  readonly writes?: boolean;
  /** Fails reads instead of syncs. */
  readonly reads?: boolean;
  /** Affects only the files whose path ends in a match of this glob, such as `*.wal`. */
  readonly files?: string;
  /** Fails only this many calls. */
  readonly count?: number;
}

/** `allocate` is any call that needs a new block. */
export type DiskCall = "sync" | "write" | "read" | "allocate";

/** The settings that make a disk slow, full or failing. */
export interface Impairment extends Pick<FailDiskOptions, "files" | "count"> {
  readonly calls: readonly DiskCall[];
  /** The delay of each call. If absent, the calls fail instead. */
  readonly latencyMs?: number;
}

export interface DiskRule extends Impairment {
  /** The ID of the fault that created the rule. */
  readonly id: number;
  readonly disks: readonly Disk[];
}

/** The calls of one allocation, volume or process that a `slow-disk`, `fill-disk` or `fail-disk` has delayed or failed. */
export interface DiskHit extends Omit<LastWrite, "time">, Pick<FileDamage, "isOfSteppe"> {
  readonly calls: number;
  /** Only for failed syncs: how many of them were of a file with unsynced data. */
  readonly syncsWithData?: number;
}

export type RuleHit = DiskHit & Pick<DiskRule, "id">;

export type DiskChange =
  | { readonly kind: "mount" | "remount" | "sync" }
  | ({ readonly kind: "power-loss" } & PowerLossOptions)
  | ({ readonly kind: "corrupt" } & Corruption);

/** What `power-loss` or `corrupt` did to one file. */
export interface FileDamage {
  /** Such as `eu/client-1`, or `eu/service:db/1`. */
  readonly machine: string;
  /** Relative to the process's data directory. In a volume, the path as the task or container sees it. */
  readonly path: string;
  /**
   * `lost writes`: unsynced data is gone. `lost file`, `lost rename` and `lost removal`: the creation, renaming or removal
   * of the file was undone. `flipped` and `truncated` come from `corrupt`.
   */
  readonly effect: "lost writes" | "lost file" | "lost rename" | "lost removal" | "flipped" | "truncated";
  /** How many of its bytes were lost or changed. */
  readonly bytes: number;
  /** The file is Steppe's own, such as a node agent's database or a rendered template, and not data of a service. */
  readonly isOfSteppe?: boolean;
  /**
   * The file's creation, rename or removal was undone, but would have survived with the `ext4` option of `power-loss`.
   */
  readonly isKeptByExt4?: boolean;
  /** The file lost data whose sync `fail-disk` had failed. */
  readonly hasFailedSync?: boolean;
  /** The program had tried to sync this file at some time, so it does not rely on `sync` or `syncfs` for the file. */
  readonly wasEverSynced?: boolean;
}

/** The last time that a task or Compose service wrote to one allocation's directory or one volume, synced or not. */
export interface LastWrite {
  /** Such as `eu/client-1`, or `eu/service:db/1`. */
  readonly machine: string;
  /** The ID of the allocation. Absent for a volume. */
  readonly allocation?: string | undefined;
  /** The file that was written, relative to the data directory. In a volume, the path that the writer sees. */
  readonly path: string;
  /** In ISO 8601. */
  readonly time: string;
}

export interface DiskOutcome {
  readonly damage: readonly FileDamage[];
  /** When each allocation's directory and each volume was last written. Only for a power loss. */
  readonly lastWrites?: readonly LastWrite[];
}

/** Data of a service that a disk fault could not affect. */
export interface Uncovered {
  /** The data's mount point in the service. Absent if the service has no volume at all, or wrote to none. */
  readonly mount?: string | undefined;
  /** Why the data was not affected, and how to change that. */
  readonly reason: string;
  /**
   * The last write to the mount, if there was any. Only for a mount that may hold no data: one whose writes Steppe can
   * see, and that is a single file or has another directory of the service beside it that the fault did affect.
   */
  readonly lastWrites?: readonly LastWrite[] | undefined;
}

/**
 * Matches a node's task logs, and the node agent's private files about its tasks. Disk faults spare these files,
 * because fault reports need them.
 */
export const NODE_RECORDS: RegExp = /^alloc\/(\.supervisor|[^/]+\/alloc\/logs)(\/|$)/;

/** Returns a line for each machine that names its most damaged files. Steppe's own files get separate lines. */
export function describeDamage(damage: readonly FileDamage[], filesMax = 3): string[] {
  const [ofServices, ofSteppe] = [damage.filter((it) => !it.isOfSteppe), damage.filter((it) => it.isOfSteppe)];
  return [
    ...byMachine(ofServices, filesMax),
    ...byMachine(ofSteppe, filesMax).map((it) => `Steppe's own files: ${it}`),
  ];
}

/** A line for each allocation, volume or process. The line names the job if the allocation is among `allocations`. */
export function describeDiskHits(
  hits: readonly DiskHit[],
  allocations: readonly { readonly id: string; readonly job: string }[] = [],
): string[] {
  return hits.map(({ machine, allocation, path, calls, isOfSteppe }) => {
    const job = allocations.find(({ id }) => id === allocation)?.job;
    const service = job === undefined ? "the service" : `the job ${job}`;
    return `On ${machine}, ${counted(calls, "call")} of ${isOfSteppe ? "Steppe" : service} met the fault, the last on ${shortPath(path)}.`;
  });
}

function byMachine(damage: readonly FileDamage[], filesMax: number): string[] {
  return [...new Set(damage.map(({ machine }) => machine))].map((machine) => {
    const own = damage.filter((it) => it.machine === machine).sort((a, b) => b.bytes - a.bytes);
    const total = own.reduce((sum, { bytes }) => sum + bytes, 0);
    const files = own.slice(0, filesMax).map(describeFile);
    const more = own.length > filesMax ? ` and ${own.length - filesMax} more` : "";
    const count = counted(own.length, "file");
    return `On ${machine}, ${bytesOf(total)} of ${count} ${total === 1 ? "was" : "were"} lost or changed: ${files.join(", ")}${more}.`;
  });
}

function describeFile({ path, effect, bytes, isKeptByExt4, hasFailedSync }: FileDamage): string {
  const remarks = [effect, bytesOf(bytes), hasFailedSync && "after a failed sync", isKeptByExt4 && "unlike on ext4"];
  return `${shortPath(path)} (${remarks.filter(Boolean).join(", ")})`;
}

/** Shortens the allocation ID, and replaces control characters, which a terminal would interpret. */
function shortPath(path: string): string {
  return path.replace(/^(alloc\/[\da-f]{8})[\da-f-]{28}/, "$1").replace(/[\p{Cc}\p{Bidi_Control}]/gu, "?");
}

function bytesOf(bytes: number): string {
  return `${bytes.toLocaleString("en-US")} byte${bytes === 1 ? "" : "s"}`;
}

/** What a fault does to a disk's data. An impaired disk is slow, full or failing. */
export type DiskEffect = "power-loss" | "corrupt" | "impair";
