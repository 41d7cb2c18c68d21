import type { JournalPart, LogRecord, SnapshotFolder } from "@steppe/log";
import { Entry } from "@steppe/proto";
import { apply, encodeSnapshot, State } from "@steppe/state";
import type { MakeTask } from "./run-in-child.ts";
import { aboutOf, decodeSnapshotChunks } from "./snapshot-state.ts";

/**
 * Loads the snapshot at `from`, applies the entries up to `index`, and durably saves the result as a new snapshot.
 * Rejects without writing if the result's digest differs from the replica's, or if the signal aborts.
 */
export async function replay(
  snapshots: SnapshotFolder,
  { region, log, from, index, digest }: Pick<MakeTask, "region" | "log" | "from" | "index" | "digest">,
  entries: (part: JournalPart) => AsyncIterable<readonly LogRecord[]>,
  signal?: AbortSignal,
): Promise<void> {
  const state = from === undefined ? new State() : await decodeSnapshotChunks(snapshots.records(from));
  for await (const records of entries({ log, from: state.index + 1, to: index })) {
    signal?.throwIfAborted();
    for (const record of records) apply(state, record.index, Entry.decode(record.payload));
  }
  if (state.index !== index || state.digest.value !== digest) {
    throw new Error(
      `replaying the log on the last snapshot gives digest ${state.digest.value} at index ${state.index}, ` +
        `but this server has ${digest} at ${index}`,
    );
  }
  await snapshots.save(aboutOf(state, region, log), encodeSnapshot(state));
}
