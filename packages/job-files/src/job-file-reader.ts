import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { SteppeError } from "@steppe/model";
import type { FileCall, FromThread } from "./job-file-thread.ts";

export interface JobFile {
  readonly text: string;
  /** Assignments to its variables, as in a variables file. */
  readonly variables: string;
  /** Whether defaults are filled in, the own region too. */
  readonly canonicalize: boolean;
}

/** The largest file takes a second on a quiet machine; this is for a very busy one. */
const LIMITS = { timeMs: 30_000, heapMb: 512 };

/**
 * Reads job files in a thread of its own, one after the other: whatever a file asks for, other requests of this agent
 * are answered meanwhile. A file that takes too long or too much memory ends the thread, and the next one gets another.
 * The thread begins with the first file, since it takes some 20 MB and most agents never read one.
 */
export class JobFileReader {
  readonly #region: string;
  readonly #limits: typeof LIMITS;
  #thread: Worker | undefined;
  /** Resolves when the last file that was given is read. */
  #last: Promise<unknown> = Promise.resolve();

  /** Region: the agent's own, which is that of jobs that name none. */
  constructor(region: string, limits = LIMITS) {
    this.#region = region;
    this.#limits = limits;
  }

  /** The job's JSON, as text in UTF-8. Rejects with `invalid`. */
  read({ text, variables, canonicalize }: JobFile): Promise<Uint8Array> {
    const call: FileCall = { text, variables, region: canonicalize ? this.#region : undefined };
    const answer = this.#last.then(() => this.#ask(call));
    this.#last = answer.catch(() => undefined);
    return answer;
  }

  async close(): Promise<void> {
    await this.#thread?.terminate();
  }

  async #ask(call: FileCall): Promise<Uint8Array> {
    const thread = this.#running();
    const { timeMs, heapMb } = this.#limits;
    const timeout = AbortSignal.timeout(timeMs);
    try {
      const answered = once(thread, "message", { signal: timeout }) as Promise<[FromThread]>;
      thread.postMessage(call);
      const [answer] = await answered;
      if ("json" in answer) return answer.json;
      throw new SteppeError("invalid", answer.error);
    } catch (cause) {
      if (cause instanceof SteppeError) throw cause;
      await thread.terminate();
      if (timeout.aborted) throw tooMuch(`parsing took more than ${timeMs / 1000} s`, cause);
      if (isOutOfMemory(cause)) throw tooMuch(`parsing used more than ${heapMb} MB of memory`, cause);
      throw cause;
    }
  }

  #running(): Worker {
    if (this.#thread !== undefined) return this.#thread;
    // Sources run as TypeScript, builds as JavaScript; the thread's file has the extension of this one.
    const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
    const thread = new Worker(new URL(`./job-file-thread.${extension}`, import.meta.url), {
      name: "job files",
      execArgv: ["--disable-warning=ExperimentalWarning"],
      resourceLimits: { maxOldGenerationSizeMb: this.#limits.heapMb },
    });
    thread.unref();
    // Told to who waits for an answer.
    thread.on("error", () => undefined);
    thread.once("exit", () => {
      if (this.#thread === thread) this.#thread = undefined;
    });
    this.#thread = thread;
    return thread;
  }
}

function tooMuch(reason: string, cause: unknown): SteppeError {
  return new SteppeError("invalid", `the job file is too complex: ${reason}`, { cause });
}

function isOutOfMemory(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ERR_WORKER_OUT_OF_MEMORY";
}
