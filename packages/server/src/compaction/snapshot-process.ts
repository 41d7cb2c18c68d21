/**
 * The process that makes a snapshot, or uploads one to the region's NATS, and ends. To make it, it has a state of its
 * own, which it takes from the last snapshot and moves on by the entries behind it. So nothing waits for a snapshot in
 * the process that serves, whose heap and garbage collector have nothing to do with it either; and a snapshot that does
 * not lead where the log leads is found here, before anything relies on it.
 */
import { once } from "node:events";
import { readJournal, recordsIn, SnapshotFolder } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { createClock, createFiles } from "@steppe/runtime";
import { lowerPriority } from "@steppe/runtime/lower-priority";
import { replay } from "./replay.ts";
import type { ChildAnswer, MakeTask, SnapshotTask, UploadTask } from "./run-in-child.ts";

// A terminal tells all processes of a group to end; when this one does is for the server to say.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => undefined);
// Its server is no more.
process.on("disconnect", () => process.exit(1));
const [task] = (await once(process, "message")) as [SnapshotTask];
const answer = await outcomeOf(task);
process.send?.(answer, () => process.exit(0));

/** What goes wrong is told to the server, which has a log to write to. */
async function outcomeOf(task: SnapshotTask): Promise<ChildAnswer> {
  try {
    if (!task.urgent) lowerPriority();
    const snapshots = new SnapshotFolder(createFiles(), task.folder, silentLogger);
    await (task.kind === "make" ? make(task, snapshots) : upload(task, snapshots));
    return { kind: "done" };
  } catch (error) {
    return { kind: "failed", message: error instanceof Error ? error.message : String(error) };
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
