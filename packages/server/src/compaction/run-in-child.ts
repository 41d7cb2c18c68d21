// Makes and uploads snapshots in a child process, which has a low priority unless the snapshot is urgent. The server
// sends the task as JSON, and the child replies with the result.
import { type ChildProcess, fork } from "node:child_process";
import type { Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import type { LogIdentity } from "@steppe/log";
import type { NatsOptions } from "@steppe/log/nats";
import { checkSpawn } from "@steppe/runtime/spawn";

interface TaskOptions {
  /** The directory of the snapshot files. */
  readonly folder: string;
  /** Run the child process at normal CPU priority, instead of below the server's. */
  readonly urgent: boolean;
  readonly region: string;
  /** The log that the snapshots belong to. */
  readonly log: LogIdentity;
  readonly index: number;
}

/** A task that creates the snapshot of the state at `index`. */
export interface MakeTask extends TaskOptions {
  readonly kind: "make";
  /** The index of the local snapshot to start from; undefined to start from an empty state. */
  readonly from: number | undefined;
  /** The replica's state digest at `index`, which the new snapshot must match. */
  readonly digest: number;
  /** The directory of the journal to read. If undefined, the entries arrive on standard input. */
  readonly journal: string | undefined;
}

/** A task that uploads the local snapshot at `index` to NATS. */
export interface UploadTask extends TaskOptions {
  readonly kind: "upload";
  readonly nats: Omit<NatsOptions, "logger">;
  readonly replicas: number;
}

export type SnapshotTask = MakeTask | UploadTask;

export type ChildAnswer = { readonly kind: "done" } | { readonly kind: "failed"; readonly message: string };

/**
 * V8 flags for the child process. Garbage collection is single-threaded, because more threads would take CPU from the
 * server. It is not incremental, because pauses do not matter here and a single full pass is cheaper. The young
 * generation is small, so that it does not evict the server's data from the CPU cache. At 1 MiB, however, the fixed
 * cost of each collection becomes noticeable. A state above 80% of the heap must not abort Node 24.
 */
const HEAP = [
  "--max-semi-space-size=8",
  "--single-threaded-gc",
  "--no-incremental-marking",
  "--no-detect-ineffective-gcs-near-heap-limit",
];

/**
 * Runs the task in a child process, and rejects with the child's error if it fails. The signal kills the child. `input`
 * is piped to the child's standard input, and its chunks may reuse one buffer.
 */
export async function runInChild(
  task: SnapshotTask,
  signal: AbortSignal,
  input?: AsyncIterable<Uint8Array>,
): Promise<void> {
  signal.throwIfAborted();
  // Sources run as TypeScript and builds as JavaScript, so the child's script has the same extension as this file.
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  // The directory is an argument only so that a process listing shows which server the child belongs to.
  const child = checkSpawn(
    fork(fileURLToPath(new URL(`./snapshot-process.${extension}`, import.meta.url)), [task.folder], {
      execArgv: ["--disable-warning=ExperimentalWarning", ...HEAP],
      stdio: ["pipe", "ignore", "inherit", "ipc"],
    }),
  );
  const stop = () => child.kill("SIGKILL");
  signal.addEventListener("abort", stop, { once: true });
  try {
    // The task may hold credentials, so it is sent over IPC: any local user can read a command line. A send error is
    // ignored, because the child has then exited, and its exit status is the more useful error.
    child.send(task, () => undefined);
    await Promise.all([answerOf(child), input && feed(input, child.stdin as Writable)]);
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    signal.removeEventListener("abort", stop);
    stop();
  }
}

/** Resolves if the child reports success. Rejects if it reports a failure, or exits without a report. */
function answerOf(child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    child.once("message", (answer: ChildAnswer) => {
      if (answer.kind === "done") resolve();
      else reject(new Error(answer.message));
    });
    child.once("error", reject);
    // Not "exit", which may come before the last message has been read.
    child.once("close", (code, signal) => reject(new Error(`the snapshot process exited with ${signal ?? code}`)));
  });
}

/** Writes the chunks to the child's standard input. Stops silently on a write error: `answerOf` reports the cause. */
async function feed(chunks: AsyncIterable<Uint8Array>, input: Writable): Promise<void> {
  input.on("error", () => undefined);
  for await (const chunk of chunks) {
    const isTaken = await new Promise<boolean>((resolve) => input.write(chunk, (error) => resolve(error == null)));
    if (!isTaken) return;
  }
  input.end();
}
