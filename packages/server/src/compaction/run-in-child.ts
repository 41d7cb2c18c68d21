// Makes and uploads snapshots in a child process, which has a low priority unless the snapshot is urgent. The server sends
// the task as JSON, and the child replies with the result.
import { type ChildProcess, fork } from "node:child_process";
import type { Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import type { LogIdentity } from "@steppe/log";
import type { NatsOptions } from "@steppe/log/nats";
import { checkSpawn } from "@steppe/runtime/spawn";

interface TaskOptions {
  /** Of the snapshots. */
  readonly folder: string;
  /** Done beside those that serve, not behind them. */
  readonly urgent: boolean;
  readonly region: string;
  /** The log that the snapshots are of. */
  readonly log: LogIdentity;
  readonly index: number;
}

/** To make the snapshot of the state at `index`. */
export interface MakeTask extends TaskOptions {
  readonly kind: "make";
  /** Index of the snapshot in the folder to begin with; undefined: begin with nothing. */
  readonly from: number | undefined;
  /** Of the state, as the replica had it. */
  readonly digest: number;
  /** Folder of the journal to read; without one, its bytes come by the standard input. */
  readonly journal: string | undefined;
}

/** To upload the snapshot of `index`, which is in the folder. */
export interface UploadTask extends TaskOptions {
  readonly kind: "upload";
  readonly nats: Omit<NatsOptions, "logger">;
  readonly replicas: number;
}

export type SnapshotTask = MakeTask | UploadTask;

export type ChildAnswer = { readonly kind: "done" } | { readonly kind: "failed"; readonly message: string };

/**
 * How V8 keeps its heap. One thread collects, as more of them would at the server's expense. Nobody waits for it, so it
 * may stand still for a collection of the whole heap, which is then made once, with no trace of it in between. The
 * young generation is small, for a large one would wash out of the machine's cache what the server has there; with 1
 * MiB the cost of finding the heap's pages, once a collection, shows.
 */
const HEAP = ["--max-semi-space-size=8", "--single-threaded-gc", "--no-incremental-marking"];

/**
 * Resolves when the task is done; rejects with what went wrong in it. The process is killed when the signal aborts.
 * `input` is what it reads from its standard input; a piece may lie where the next will.
 */
export async function runInChild(
  task: SnapshotTask,
  signal: AbortSignal,
  input?: AsyncIterable<Uint8Array>,
): Promise<void> {
  signal.throwIfAborted();
  // Sources run as TypeScript, builds as JavaScript; the file has the extension of this one.
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  // A list of processes tells by the folder whose it is.
  const child = checkSpawn(
    fork(fileURLToPath(new URL(`./snapshot-process.${extension}`, import.meta.url)), [task.folder], {
      execArgv: ["--disable-warning=ExperimentalWarning", ...HEAP],
      stdio: ["pipe", "ignore", "inherit", "ipc"],
    }),
  );
  const stop = () => child.kill("SIGKILL");
  signal.addEventListener("abort", stop, { once: true });
  try {
    // Should it have ended, its end tells more than that it took no options.
    // Not on its command line, which everybody on the machine may read.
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

/** Whether it went well. What ends without a word has failed. */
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

/** Stops when the process takes no more, which has another end to be told of. */
async function feed(pieces: AsyncIterable<Uint8Array>, input: Writable): Promise<void> {
  input.on("error", () => undefined);
  for await (const piece of pieces) {
    const isTaken = await new Promise<boolean>((resolve) => input.write(piece, (error) => resolve(error == null)));
    if (!isTaken) return;
  }
  input.end();
}
