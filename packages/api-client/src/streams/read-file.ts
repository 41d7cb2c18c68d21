// Reads a log or file of an allocation to its end, over as many connections as that takes.
import { own } from "@steppe/proto/own";
import type { ApiClient } from "../calls/api-client.ts";
import { ignoreStatus } from "../transport/errors.ts";
import type { Settings } from "../transport/options.ts";
import { sleep } from "../transport/sleep.ts";
import { FileCursor, type Source, type Start } from "./file-cursor.ts";
import { splitLines } from "./lines.ts";
import { mayPass, pauseMs } from "./retry.ts";
import { streamClient } from "./settings.ts";
import { Turns } from "./turns.ts";

export interface ReadOptions extends Settings, Start {
  /** Go on until the task has ended, or the file is deleted. */
  readonly follow?: boolean | undefined;
  /** Called where a rotation has deleted output before it was read. Default: reject with `not-found`. */
  readonly onLost?: ((error: Error) => void) | undefined;
  /** Called once the output that was already there has been yielded, but for a last line without a newline. */
  readonly onCaughtUp?: (() => void) | undefined;
}

export interface LogOptions extends ReadOptions {
  /** Default: `stdout`. */
  readonly type?: "stdout" | "stderr" | undefined;
}

export interface Reading {
  readonly follow: boolean;
  readonly turns: Turns;
  readonly signal: AbortSignal | undefined;
  /** Whether the log will not grow. Only Steppe ends the stream then. */
  hasEnded(): boolean | Promise<boolean>;
  /** Throws to give up. */
  onFailure(error: unknown, failingSince: number): unknown;
  readonly onCaughtUp?: (() => void) | undefined;
}

/** Long enough for a node agent to restart. */
const RETRY_FOR_MS = 30_000;
/** Between two reads of a log that has no connection of its own. */
const POLL_MS = 500;

/** Yields the lines of a task's output. */
export async function* logs(
  api: ApiClient,
  allocation: string,
  task: string,
  { type = "stdout", ...options }: LogOptions = {},
): AsyncGenerator<string, void> {
  for await (const lines of splitLines(readBytes(api, { allocation, task, type }, options))) {
    for (const { text } of lines) yield text;
  }
}

/** Yields the bytes of a log or file, each once. Rejects if it cannot be opened, or cannot be resumed for 30 s. */
export function readBytes(
  client: ApiClient,
  source: Source,
  options: ReadOptions = {},
): AsyncGenerator<Uint8Array, void> {
  const { follow = false, tail, origin, offset, onLost = raise, onCaughtUp, ...settings } = options;
  const api = streamClient(client, settings);
  const cursor = new FileCursor(api, source, { tail, origin, offset }, onLost);
  return readOn(cursor, {
    follow,
    onCaughtUp,
    turns: new Turns(2),
    signal: api.connection.signal,
    async hasEnded() {
      if (!(cursor.hasOpened && cursor.isNomad && "task" in source)) return false;
      // A token that may only read logs follows for ever, as in Nomad's CLI.
      const allocation = await api.allocations.get(source.allocation).catch(ignoreStatus(403));
      return own(allocation?.TaskStates ?? {}, source.task)?.State === "dead";
    },
    onFailure(error, since) {
      if (!cursor.hasOpened || !mayPass(error) || performance.now() - since > RETRY_FOR_MS) throw error;
    },
  });
}

function raise(error: Error): never {
  throw error;
}

/**
 * A stream that ends proves little: Nomad ends it in the same way when the node dies, and a proxy when the agent does. So
 * the end counts only if the next connection finds it too.
 */
export async function* readOn(cursor: FileCursor, reading: Reading): AsyncGenerator<Uint8Array, void> {
  const { follow, turns, signal, hasEnded, onFailure } = reading;
  let { onCaughtUp } = reading;
  let failingSince: number | undefined;
  for (let ends = 0; ends < 2 && !cursor.isDeleted; ) {
    const { isAtTail } = cursor;
    let waitMs = 0;
    try {
      const isLast = !follow || (await hasEnded());
      // Only a connection that ends tells where the output ends.
      const isCatchingUp = isAtTail || onCaughtUp !== undefined;
      const { mayStay, release } = await turns.take(!isLast && !isCatchingUp);
      try {
        for await (const chunk of cursor.read(mayStay)) {
          failingSince = undefined;
          if (chunk.length > 0) yield chunk;
          else if (mayStay) {
            ends = 0;
            if (await hasEnded()) break;
          }
        }
      } finally {
        release();
      }
      failingSince = undefined;
      onCaughtUp?.();
      onCaughtUp = undefined;
      if (isAtTail && !follow) return;
      if (isLast || (mayStay && !cursor.isNomad)) ends++;
      else if (!isCatchingUp) waitMs = POLL_MS;
    } catch (error) {
      signal?.throwIfAborted();
      failingSince ??= performance.now();
      await onFailure(error, failingSince);
      [ends, waitMs] = [0, pauseMs(failingSince)];
    }
    if (waitMs > 0) await sleep(waitMs, signal);
  }
}
