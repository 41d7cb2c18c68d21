/**
 * The child process that creates one snapshot, or uploads one to the region's NATS, and then exits. It builds its own
 * copy of the state from the previous snapshot and the entries after it. So a snapshot neither blocks the server nor
 * burdens its heap, and a snapshot that disagrees with the log is detected before anything relies on it.
 */
import { once } from "node:events";
import { readJournal, recordsIn, SnapshotFolder } from "@steppe/log";
import { messageOf, silentLogger } from "@steppe/model";
import { createClock, createFiles } from "@steppe/runtime";
import { lowerPriority } from "@steppe/runtime/lower-priority";
import { replay } from "./replay.ts";
import type { ChildAnswer, MakeTask, SnapshotTask, UploadTask } from "./run-in-child.ts";

// A terminal signals the whole process group. Ignore those signals: the server decides when this process ends.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => undefined);
// Exit if the parent server has gone.
process.on("disconnect", () => process.exit(1));
const [task] = (await once(process, "message")) as [SnapshotTask];
const answer = await outcomeOf(task);
process.send?.(answer, () => process.exit(0));

/** Runs the task. An error is returned for the server to log, because this process has no logger. */
async function outcomeOf(task: SnapshotTask): Promise<ChildAnswer> {
  try {
    if (!task.urgent) lowerPriority();
    const snapshots = new SnapshotFolder(createFiles(), task.folder, silentLogger);
    await (task.kind === "make" ? make(task, snapshots) : upload(task, snapshots));
    return { kind: "done" };
  } catch (error) {
    return { kind: "failed", message: messageOf(error) };
  }
}

async function make({ journal, ...task }: MakeTask, snapshots: SnapshotFolder): Promise<void> {
  await replay(snapshots, task, (part) =>
    journal === undefined ? recordsIn(process.stdin, part.from) : readJournal(createFiles(), journal, part),
  );
}

async function upload({ index, nats, region, replicas, log }: UploadTask, snapshots: SnapshotFolder): Promise<void> {
  const { connectNats, openRegionLogs } = await import("@steppe/log/nats");
  const connection = await connectNats({ ...nats, logger: silentLogger });
  const logs = await openRegionLogs({ connection, region, replicas, clock: createClock() });
  await logs.snapshots(log).save(index, () => snapshots.records(index));
}
