// What a cluster and the program that serves its disks agree on. The web UI loads this file.

/** A directory that a machine stores data in. */
export interface Disk {
  /** Such as `eu/client-1`, or `eu/service:db/1`. */
  readonly machine: string;
  readonly path: string;
  /** Precedes the paths of its files in reports. Empty for the data directory of a process. */
  readonly prefix: string;
  /** It is the data directory of a node agent. */
  readonly isNode: boolean;
}

/** Which file `corrupt` damages, and how. */
export interface Corruption {
  /** A glob for the end of its path, such as `*.wal` or `pg_wal/0*`. Default: any file; on a node, any file of a task. */
  readonly files?: string;
  /** How many bits to flip. Default: 1. */
  readonly bits?: number;
  /** Cuts the file short instead. */
  readonly truncate?: boolean;
  /** Chooses the file and the place. Default: 1. */
  readonly seed?: number;
}

export type DiskChange =
  | { readonly kind: "mount" | "remount" | "sync" }
  | { readonly kind: "power-loss"; readonly seed?: number | undefined }
  | ({ readonly kind: "corrupt" } & Corruption);

/** What `power-loss` or `corrupt` did to one file. */
export interface FileDamage {
  /** Such as `eu/client-1`, or `eu/service:db/1`. */
  readonly machine: string;
  /** Relative to the process's data directory. In a volume, the path at which its user sees it. */
  readonly path: string;
  /**
   * `lost writes`: unsynced data is gone. `lost file`, `lost rename` and `lost removal`: the creation, renaming or removal
   * of the file was undone. `flipped` and `truncated` come from `corrupt`.
   */
  readonly effect: "lost writes" | "lost file" | "lost rename" | "lost removal" | "flipped" | "truncated";
  /** How many of its bytes were lost or changed. */
  readonly bytes: number;
}

/** Data of a Compose service that a power loss could not take. */
export interface Uncovered {
  /** Where the service has it mounted. Absent if the service has no volume at all. */
  readonly mount?: string | undefined;
  /** With the remedy. */
  readonly reason: string;
}

/** On a node: the directories of the tasks' output and of the records of their processes, which a fault must leave for its report. */
export const NODE_RECORDS: RegExp = /^alloc\/(\.supervisor|[^/]+\/alloc\/logs)$/;

/** A line for each machine, which names the files that lost most. */
export function describeDamage(damage: readonly FileDamage[], filesMax = 3): string[] {
  return [...new Set(damage.map(({ machine }) => machine))].map((machine) => {
    const own = damage.filter((it) => it.machine === machine).sort((a, b) => b.bytes - a.bytes);
    const total = own.reduce((sum, { bytes }) => sum + bytes, 0);
    const files = own.slice(0, filesMax).map((it) => `${shortPath(it.path)} (${it.effect}, ${bytesOf(it.bytes)})`);
    const more = own.length > filesMax ? ` and ${own.length - filesMax} more` : "";
    const count = `${own.length} file${own.length === 1 ? "" : "s"}`;
    return `On ${machine}, ${bytesOf(total)} of ${count} ${total === 1 ? "was" : "were"} lost or changed: ${files.join(", ")}${more}.`;
  });
}

/** With short allocation IDs, and without the characters that a terminal would act on. */
function shortPath(path: string): string {
  return path.replace(/^(alloc\/[\da-f]{8})[\da-f-]{28}/, "$1").replace(/[\p{Cc}\p{Bidi_Control}]/gu, "?");
}

function bytesOf(bytes: number): string {
  return `${bytes.toLocaleString("en-US")} byte${bytes === 1 ? "" : "s"}`;
}
