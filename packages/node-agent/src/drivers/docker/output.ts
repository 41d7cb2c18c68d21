// Copies a container's output into the allocation's log files.
//
// The engine's own log is lossy: it replaces bytes that are not UTF-8, buffers a line until it ends, and drops output
// by rotation during a burst. So each stream is attached before the container starts, and the connection is handed to a
// log writer that outlives the agent:
//
//   engine -> log writer -> spool -> agent -> log files
//
// The engine's log is the fallback if attaching is impossible or the connection breaks.
import { mkdirSync, statSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { pause, RETRY_MS, retry } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import { readIfThere } from "../../read-if-there.ts";
import type { TaskContext } from "../driver.ts";
import {
  LOG_STREAMS,
  type LogFiles,
  type LogStream,
  logNumbers,
  logPath,
  readRange,
  taskLog,
} from "../output/log-files.ts";
import { LogWriter } from "../output/log-writer.ts";
import { type Engine, EngineError } from "./engine.ts";
import { CheckpointedLog, type Cursor } from "./output-checkpoint.ts";
import { copyEngineLog, readStamp } from "./output-engine-log.ts";
import { copySpool, spoolFiles } from "./output-spool.ts";

/** HTTP statuses that are not retried: the container is gone, or its logging driver cannot be read. */
const PERMANENT_STATUSES = [400, 403, 404, 409, 501];
/** After the container exits, its remaining output is abandoned if copying makes no progress for this long. */
const STALL_MS = 10_000;
/** How far the engine's time for an event may be from the time at which the writer saw it. */
const SKEW_MS = 250;
/** How much of the log's end is searched for records that the engine's log repeats. */
const OVERLAP_BYTES = 2 ** 20;

export interface OutputSource {
  readonly engine: Engine;
  readonly container: string;
  readonly tty: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Channel {
  readonly stream: LogStream;
  readonly files: LogFiles;
  readonly spool: LogFiles;
  readonly writer: LogWriter;
}

interface ContainerState {
  readonly Running: boolean;
  readonly FinishedAt: string;
}

export class ContainerOutput {
  readonly #source: OutputSource;
  readonly #prefix: string;
  readonly #channels: readonly Channel[];
  readonly #logs: Partial<Record<LogStream, CheckpointedLog>> = {};
  readonly #copied = new AbortController();

  constructor(source: OutputSource, context: TaskContext) {
    this.#source = source;
    this.#prefix = join(context.supervisorDir, `${context.taskName}.${context.attempt}`);
    this.#channels = LOG_STREAMS.map((stream) => {
      const files = taskLog(context, stream);
      const writer = new LogWriter(`${this.#prefix}.${stream}.spool`);
      return { stream, files, writer, spool: spoolFiles(writer, files) };
    });
  }

  /** Attaches a log writer to each stream. Call before the container starts. */
  async attach(): Promise<void> {
    const { engine, container, logger } = this.#source;
    this.discard();
    // A TLS session cannot be handed to another process, and a remote engine's timestamps cannot be compared with the
    // spool's file times.
    if (!engine.isLocal) return;
    try {
      for (const { stream, writer, spool } of this.#channels.filter((it) => this.#isUsed(it))) {
        // Podman attaches every stream that is not turned off by name.
        const streams = LOG_STREAMS.map((it) => `${it}=${it === stream}`).join("&");
        const socket = await engine.attach(`/containers/${container}/attach?stream=true&stdin=false&${streams}`, {});
        await writer.start(socket as Socket, spool).finally(() => socket.destroy());
      }
    } catch (error) {
      logger.warn({ err: error, container }, "cannot attach to the container; reading the engine's log instead");
      this.discard();
    }
  }

  /** Copies until the container has ended and its output is written, or the signal aborts. */
  follow(signal: AbortSignal): void {
    void Promise.all(this.#channels.map((it) => this.#keepCopying(it, signal))).then(() => this.#copied.abort());
  }

  /** Call after the container exits. Resolves when `follow` has copied the whole backlog, or has stalled. */
  async drained(): Promise<void> {
    const { clock, logger, container } = this.#source;
    const progress = () => JSON.stringify(LOG_STREAMS.map((stream) => this.#logs[stream]?.cursor));
    for (let before = ""; before !== progress(); ) {
      before = progress();
      await pause(clock, STALL_MS, this.#copied.signal);
      if (this.#copied.signal.aborted) return;
    }
    logger.warn({ container }, "timed out waiting for the container's last output");
  }

  /** Removes the writers and their spools. */
  discard(): void {
    try {
      for (const { writer } of this.#channels) writer.remove();
    } catch (error) {
      this.#source.logger.warn({ err: error, container: this.#source.container }, "failed to remove the output spool");
    }
  }

  /** A terminal has one stream. */
  #isUsed({ stream }: Channel): boolean {
    return stream === "stdout" || !this.#source.tty;
  }

  async #keepCopying(channel: Channel, signal: AbortSignal): Promise<void> {
    const { container, clock, logger } = this.#source;
    const copy = () => this.#copy(channel, signal);
    await retry(clock, signal, copy, (err) => {
      // An engine restart or a full disk may be transient, but a rejected request is permanent.
      if (err instanceof EngineError && PERMANENT_STATUSES.includes(err.status)) throw err;
      logger.warn({ err, container }, "container output interrupted; retrying");
      return RETRY_MS;
    }).catch((err: unknown) =>
      logger.warn({ err, container }, "failed to read the container's output from the engine"),
    );
  }

  async #copy(channel: Channel, signal: AbortSignal): Promise<void> {
    const { stream, files, writer } = channel;
    mkdirSync(writer.dir, { recursive: true, mode: 0o700 });
    const log = new CheckpointedLog(files, join(writer.dir, "checkpoint"), this.#initialCursor(channel));
    this.#logs[stream] = log;
    try {
      if (!this.#isUsed(channel)) return;
      // Write a checkpoint before any output, so that a crash during the first append duplicates nothing.
      log.append([], log.cursor);
      if (log.cursor.kind === "spool") {
        await copySpool(this.#source, channel, log, signal);
        const { Running, FinishedAt } = await this.#state(signal);
        if (!Running && (writer.finishedAtMs ?? 0) + SKEW_MS >= Date.parse(FinishedAt)) return;
        const { logger, container } = this.#source;
        logger.warn({ container, stream }, "no longer attached to the container; reading the engine's log instead");
        log.append([], { kind: "engine", timeNs: String(toNs(detachedAtMs(channel))), count: 0 });
      }
      await this.#copyFromEngine(channel, log, signal);
    } finally {
      log.close();
    }
  }

  /** A followed log can end early, so the last request is made after the container has ended. */
  async #copyFromEngine(channel: Channel, log: CheckpointedLog, signal: AbortSignal): Promise<void> {
    const { stream, files } = channel;
    const overlapEndNs = toNs(detachedAtMs(channel) + SKEW_MS);
    let tail: Buffer | undefined;
    const isRepeat = (timeNs: bigint, data: Buffer) => {
      if (timeNs > overlapEndNs) return false;
      tail ??= readRange(files, logNumbers(files).at(-1) ?? 0, -OVERLAP_BYTES, OVERLAP_BYTES);
      return tail.includes(data);
    };
    for (let isFirst = true; ; isFirst = false) {
      const { Running: follow } = await this.#state(signal);
      if (follow && !isFirst) await pause(this.#source.clock, RETRY_MS, signal);
      await copyEngineLog(this.#source, { stream, follow, isRepeat }, log, signal);
      if (!follow) return;
    }
  }

  #initialCursor({ spool }: Channel): Cursor {
    if (logNumbers(spool).length > 0) return { kind: "spool", offset: 0, frameLeft: 0 };
    // An earlier release stored the time of the last line that it copied.
    const stamp = readStamp(Buffer.from(readIfThere(`${this.#prefix}.output`) ?? ""));
    if (stamp === undefined) return { kind: "engine", timeNs: "0", count: 0 };
    return { kind: "engine", timeNs: String(stamp.timeNs), count: Number.MAX_SAFE_INTEGER };
  }

  async #state(signal: AbortSignal): Promise<ContainerState> {
    const { engine, container } = this.#source;
    return (await engine.get<{ readonly State: ContainerState }>(`/containers/${container}/json`, { signal })).State;
  }
}

/** The last time at which the writer is known to have been attached; 0 if there was none. */
function detachedAtMs({ writer, spool }: Channel): number {
  const newest = logNumbers(spool).at(-1);
  return writer.finishedAtMs ?? (newest === undefined ? 0 : statSync(logPath(spool, newest)).mtimeMs);
}

function toNs(ms: number): bigint {
  return BigInt(Math.floor(ms)) * 1_000_000n;
}
