import { LogGapError, readInChunks, readSnapshotFile, SnapshotFileError } from "@steppe/log";
import { SteppeError } from "@steppe/model";
import type { SnapshotPieceTaken } from "@steppe/proto";
import type { State } from "@steppe/state";
import { decodeSnapshotChunks } from "../compaction/snapshot-state.ts";
import type { RegionKeys } from "../keyring/keyring.ts";
import type { HeapGuard } from "../replica/heap-guard.ts";
import type { LocalDisk, RegionConnection } from "../replica/open-region.ts";
import type { SnapshotKeeper } from "./snapshots.ts";

export type Restored = Pick<SnapshotPieceTaken, "Index" | "Warnings">;

/** Saves and restores snapshot files for operators. */
export interface SnapshotService {
  /**
   * Takes a snapshot with every acknowledged write, and streams its file in chunks. If the log is unreachable it
   * throws, or with `allowStale` takes this server's state.
   */
  save(allowStale?: boolean): AsyncIterable<Uint8Array>;
  /**
   * Replaces the region's whole state with the snapshot in `file`, at an index above all earlier indexes, and resolves
   * with that index. The region's servers and workers then restart from the new state. Throws `invalid` and changes
   * nothing if the file is damaged or belongs to another region, and `refused` if its state does not fit into
   * the heap beside the current one.
   */
  restore(file: AsyncIterable<Uint8Array>): Promise<Restored>;
  /**
   * Refuses further restores, and waits for those that have begun to replace the log. A restore closes the old log to
   * appends before it creates the new log, so the connection to the log must stay open until the restore ends.
   */
  close(): Promise<void>;
}

export interface DoorDeps {
  readonly region: string;
  readonly snapshots: SnapshotKeeper;
  readonly local: LocalDisk | undefined;
  readonly replace: RegionConnection["replace"];
  readonly keys: RegionKeys | undefined;
  readonly heap?: HeapGuard | undefined;
  /** Called after a restore has replaced the region's replicated log, so that this server restarts. */
  onReplaced(error: Error): void;
}

export function createSnapshotService({
  region,
  snapshots,
  local,
  replace,
  keys,
  heap,
  onReplaced,
}: DoorDeps): SnapshotService {
  const replacements = new Set<Promise<number>>();
  let isClosed = false;
  return {
    async *save(allowStale = false) {
      if (local === undefined) throw new SteppeError("refused", "this server does not store snapshots");
      const index = await snapshots.take(allowStale);
      const release = local.snapshots.pin(index);
      try {
        yield* readInChunks(local.files, local.snapshots.pathOf(index));
      } finally {
        release();
      }
    },

    async restore(file) {
      if (replace === undefined)
        throw new SteppeError("refused", "cannot restore a snapshot: this server's log cannot be replaced");
      const state = await decode(file, region, heap);
      // A missing wrapping key is only a warning: the rest of the state is usable, and the key can be restored later.
      const Warnings = (await keys?.monitor.problemOf(state)) ?? "";
      if (isClosed)
        throw new SteppeError("no-quorum", "the snapshot was not restored: this server is stopping; try again");
      const replacement = replace(state);
      replacements.add(replacement);
      const Index = await replacement.finally(() => replacements.delete(replacement));
      onReplaced(new LogGapError("the region's state was restored from a snapshot"));
      return { Index, Warnings };
    },

    async close() {
      isClosed = true;
      await Promise.allSettled(replacements);
    },
  };
}

async function decode(file: AsyncIterable<Uint8Array>, region: string, heap: HeapGuard | undefined): Promise<State> {
  try {
    const { about, records } = await readSnapshotFile(file);
    if (about.region !== region) {
      throw new SteppeError("invalid", `the snapshot belongs to region ${about.region}, not ${region}`);
    }
    return await decodeSnapshotChunks(heap?.checked("restore", records) ?? records);
  } catch (cause) {
    if (cause instanceof SnapshotFileError) throw new SteppeError("invalid", cause.message, { cause });
    throw cause;
  }
}
