import { readJournal, recordsIn, type SnapshotFolder } from "@steppe/log";
import type { Files } from "@steppe/model";
import type { EntrySource } from "./entry-source.ts";
import { replay } from "./replay.ts";
import { type MakeTask, runInChild, type UploadTask } from "./run-in-child.ts";

export interface Compaction extends Omit<MakeTask, "kind" | "journal"> {
  readonly source: EntrySource;
  /** Cancels the compaction. */
  readonly signal: AbortSignal;
}

/**
 * Builds a snapshot from the previous snapshot and the entries after it, and resolves once the file is durable.
 * Rejects, leaving the directory unchanged, if the write fails or the result differs from the replica's state.
 */
export type Compact = (compaction: Compaction) => Promise<void>;

/**
 * Builds the snapshot in a child process. A thread would share V8's helper threads with the server and halve its
 * throughput, and the server would not survive its running out of memory.
 */
export const compact: Compact = ({ source, signal, ...task }) =>
  runInChild(
    { ...task, kind: "make", journal: source.kind === "journal" ? source.folder : undefined },
    signal,
    source.kind === "chunks" ? source.chunks((task.from ?? 0) + 1, task.index) : undefined,
  );

/** Builds snapshots in the calling process, which blocks it. For single-process settings such as the simulator. */
export function compactHere(files: Files, snapshots: SnapshotFolder): Compact {
  return ({ source, signal, ...task }) =>
    replay(
      snapshots,
      task,
      (part) =>
        source.kind === "journal"
          ? readJournal(files, source.folder, part)
          : recordsIn(source.chunks(part.from, part.to), part.from),
      signal,
    );
}

/**
 * Uploads a local snapshot to the region's log from a child process. In the server process, an upload would take
 * seconds of the main thread per 100 MB, and its buffers would cause repeated full garbage collections. Rejects if NATS
 * does not accept the snapshot.
 */
export function upload(task: Omit<UploadTask, "kind">, signal: AbortSignal): Promise<void> {
  return runInChild({ ...task, kind: "upload" }, signal);
}
