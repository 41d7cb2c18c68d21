// Runs each call with an effect once, however often and through whichever servers it arrives.
//
// 1. A repeat gets the first delivery's answer, as soon as there is one. The call goes on if its caller is lost.
// 2. A session, such as an exec, ends with its connection, and a repeat of it fails.
// 3. A call's key is written to a file before the call runs, so the agent's next process does not run it either. That
//    process has no answer to give. The file is not synced: no repeat outlasts a reboot.
import { hash } from "node:crypto";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { hasEffectOnNode, isNodeSession, type Logger, nodeOutcomeUnknown } from "@steppe/model";
import type { NodeCall } from "@steppe/proto";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../read-if-there.ts";
import type { CallContext, RequestHandler } from "./request-server.ts";

/** A repeat follows its lost delivery within a minute, and a node takes far fewer calls with an effect in that time. */
export const CALLS_MAX = 10_000;
/** Beyond this, the oldest answers are dropped, and repeats of their calls fail. */
export const ANSWER_BYTES_MAX: number = 4 * 2 ** 20;

export class CallMemory {
  readonly #file: string;
  readonly #handler: RequestHandler;
  readonly #logger: Logger;
  /** The keys of the newest calls, oldest first. */
  readonly #keys: Set<string>;
  #lines: number;
  readonly #running = new Map<string, Promise<Uint8Array[]>>();
  /** In the order in which the calls ended. */
  readonly #ended = new Map<string, { readonly answer: Promise<Uint8Array[]>; readonly bytes: number }>();
  #answerBytes = 0;

  constructor(stateDir: string, handler: RequestHandler, logger: Logger) {
    this.#file = join(stateDir, "recent-calls");
    this.#handler = handler;
    this.#logger = logger;
    const lines = readIfThere(this.#file)?.split("\n") ?? [];
    this.#lines = lines.length;
    this.#keys = new Set(lines.slice(-CALLS_MAX));
  }

  /** A `RequestHandler`. Reads, and calls without an ID, run each time. */
  async *answer(call: NodeCall, context: CallContext): AsyncGenerator<Uint8Array, void> {
    const { ID, Method, AllocID, Arguments } = call;
    if (!ID || !hasEffectOnNode(Method)) return yield* this.#handler(call, context);
    const key = hash("sha256", JSON.stringify([ID, Method, AllocID, Arguments]), "base64");
    const known = this.#running.get(key) ?? this.#ended.get(key)?.answer;
    if (known !== undefined) return yield* await known;
    if (this.#keys.has(key)) throw nodeOutcomeUnknown(Method);
    this.#remember(key);
    if (isNodeSession(Method)) return yield* this.#handler(call, context);
    const answer = collect(this.#handler(call, { ...context, signal: new AbortController().signal }));
    this.#running.set(key, answer);
    answer.then(
      (chunks) => this.#keep(key, answer, Buffer.concat(chunks).length),
      (error: unknown) => this.#keep(key, answer, String(error).length),
    );
    yield* await answer;
  }

  #remember(key: string): void {
    this.#keys.add(key);
    const [oldest = ""] = this.#keys;
    if (this.#keys.size > CALLS_MAX) this.#keys.delete(oldest);
    try {
      // The line break comes first, so that a partial write cannot spoil the next key.
      appendFileSync(this.#file, `\n${key}`, { mode: 0o600 });
      if (++this.#lines < 2 * CALLS_MAX) return;
      writeAtomic(this.#file, [...this.#keys].join("\n"));
      this.#lines = this.#keys.size;
    } catch (err) {
      // A full disk must not refuse the exec or the garbage collection that would free it.
      this.#logger.warn({ err }, "cannot record a call on disk; if the agent restarts now, the call may run again");
    }
  }

  #keep(key: string, answer: Promise<Uint8Array[]>, bytes: number): void {
    this.#running.delete(key);
    this.#ended.set(key, { answer, bytes });
    this.#answerBytes += bytes;
    for (const [oldest, { bytes }] of this.#ended) {
      if (this.#ended.size <= CALLS_MAX && this.#answerBytes <= ANSWER_BYTES_MAX) break;
      this.#ended.delete(oldest);
      this.#answerBytes -= bytes;
    }
  }
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return all;
}
