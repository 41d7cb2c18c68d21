import { readJournal, recordsIn, type SnapshotFolder } from "@steppe/log";
import type { Files } from "@steppe/model";
import type { EntrySource } from "./entry-source.ts";
import { replay } from "./replay.ts";
import { type MakeTask, runInChild, type UploadTask } from "./run-in-child.ts";

export interface Compaction extends Omit<MakeTask, "kind" | "journal"> {
  readonly source: EntrySource;
  /** Gives up. */
  readonly signal: AbortSignal;
}

/**
 * Makes a snapshot out of the last one and the entries behind it; it is in the folder, durably, when this
 * resolves. Rejects, and leaves the folder as it was, when it cannot be written or would hold another state
 * than the replica's.
 */
export type Compact = (compaction: Compaction) => Promise<void>;

/** In a process of its own. */
export const compact: Compact = ({ source, signal, ...task }) =>
  runInChild(
    { ...task, kind: "make", journal: source.kind === "journal" ? source.folder : undefined },
    signal,
    source.kind === "pieces" ? source.pieces((task.from ?? 0) + 1, task.index) : undefined,
  );

/** In this process, which waits for it: where there is only one, as in the simulator. */
export function compactHere(files: Files, snapshots: SnapshotFolder): Compact {
  return ({ source, signal, ...task }) =>
    replay(
      snapshots,
      task,
      (part) =>
        source.kind === "journal"
          ? readJournal(files, source.folder, part)
          : recordsIn(source.pieces(part.from, part.to), part.from),
      signal,
    );
}

/**
 * Uploads a snapshot of the folder to the region's log, in a process of its own: in the server it took seconds of the
 * thread that serves for each 100 MB, and its buffers had V8 collect the whole heap over and over. Rejects when NATS
 * does not take it.
 */
export function upload(task: Omit<UploadTask, "kind">, signal: AbortSignal): Promise<void> {
  return runInChild({ ...task, kind: "upload" }, signal);
}
