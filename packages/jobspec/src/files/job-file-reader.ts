import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { createMutex } from "@steppe/concurrency";
import { SteppeError } from "@steppe/model";
import { checkSpawn } from "@steppe/runtime/spawn";
import type { FileAnswer, FileCall } from "./job-file-process.ts";

export interface JobFile {
  readonly text: string;
  /** Assignments to its variables, as in a variables file. */
  readonly variables: string;
  /** Values of variables as on a command line. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Whether defaults are filled in. */
  readonly canonicalize: boolean;
  /** The default for the job's region. Default: `global`, as in Nomad. */
  readonly region?: string;
}

const LIMITS = {
  /** The largest file takes a second on a quiet machine; this is for a very busy one. */
  timeMs: 30_000,
  heapMb: 512,
  /** Long enough for one process to serve a session of edits, or a tool that submits many jobs. */
  idleMs: 60_000,
};

/**
 * Reads job files in a child process, one after the other: whatever a file asks for, other requests of this agent are
 * answered meanwhile. A file that takes too long or too much memory ends the process, and the next one gets another.
 * A thread would not do: when its heap is full, V8 may abort the whole process.
 *
 * The process starts with the first file and ends when idle, since most agents rarely read one.
 */
export class JobFileReader {
  readonly #limits: typeof LIMITS;
  #child: ChildProcess | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  readonly #inOrder = createMutex();

  constructor(limits: Partial<typeof LIMITS> = {}) {
    this.#limits = { ...LIMITS, ...limits };
  }

  /** The job's JSON, as text in UTF-8. Rejects with `invalid`. */
  read(file: JobFile): Promise<Uint8Array> {
    return this.#inOrder(() => this.#ask({ ...file, timeMs: this.#limits.timeMs }));
  }

  /** Ends the process. A later file starts another. */
  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    const child = this.#child;
    this.#child = undefined;
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  async #ask(call: FileCall): Promise<Uint8Array> {
    clearTimeout(this.#idleTimer);
    const child = this.#child ?? this.#start();
    const { timeMs, heapMb, idleMs } = this.#limits;
    const { promise, resolve, reject } = Promise.withResolvers<FileAnswer>();
    const timer = setTimeout(() => reject(tooMuch(`parsing took more than ${timeMs / 1000} s`)), timeMs);
    // Node aborts when its heap is full.
    const onExit = (code: number | null, signal: string | null) =>
      reject(
        signal === "SIGABRT"
          ? tooMuch(`parsing used more than ${heapMb} MB of memory`)
          : new Error(`the process that parses job files exited with ${signal ?? code}`),
      );
    child.on("message", resolve).on("error", reject).on("exit", onExit);
    // A failure is reported by one of the events.
    if (child.connected) child.send(call, () => undefined);
    const answer = await promise
      .catch(async (error: unknown) => {
        await this.close();
        throw error;
      })
      .finally(() => {
        clearTimeout(timer);
        child.off("message", resolve).off("error", reject).off("exit", onExit);
      });
    this.#idleTimer = setTimeout(() => void this.close(), idleMs).unref();
    if ("json" in answer) return answer.json;
    throw "error" in answer ? new SteppeError("invalid", answer.error) : answer.bug;
  }

  #start(): ChildProcess {
    // Sources run as TypeScript, builds as JavaScript; the program has the extension of this file.
    const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
    const program = fileURLToPath(new URL(`./job-file-process.${extension}`, import.meta.url));
    const node = [process.execPath, "--disable-warning=ExperimentalWarning"];
    const heap = `--max-old-space-size=${this.#limits.heapMb}`;
    // Without the limit, each abort could leave a core dump of the size of the heap.
    const child = checkSpawn(
      spawn("/bin/sh", ["-c", 'ulimit -c 0; exec "$@"', "steppe-job-files", ...node, heap, program], {
        // V8's report of a full heap would break up the agent's log.
        stdio: ["ignore", "ignore", "ignore", "ipc"],
        serialization: "advanced",
      }),
    );
    child.once("exit", () => {
      if (this.#child === child) this.#child = undefined;
    });
    this.#child = child;
    return child;
  }
}

function tooMuch(reason: string): SteppeError {
  return new SteppeError("invalid", `the job file is too complex: ${reason}`);
}
