// The copy of one region, in the process of copies.
//
// 1. A copy is read only once it has had all that the region showed at some moment, and no less than was read before.
// 2. When the region's log no longer leads on from it, it is made again; the old one is read until then.
import { createLocalBus, orAborted } from "@steppe/log";
import { type Clock, type Logger, pause, type Random, SteppeError } from "@steppe/model";
import { openReplica, type Replica, type ServerSettings } from "@steppe/server";
import { apply } from "@steppe/state";
import { type Compression, DEFLATE } from "./compression.ts";
import type { Feed } from "./feed.ts";
import { isTransient, RemoteLog } from "./remote-log.ts";

/** A snapshot that is larger is copied only where the configuration names the region: some 300,000 allocations. */
const SMALL_BYTES = 64 * 2 ** 20;
/** After a failure that the next moment may mend. */
const SOON_MS = 250;
/** After any other: the region has servers of an older version, does not know the token yet, or is too large. */
const LATE_MS = 5_000;

export interface ReadReplicaDeps {
  readonly config: ServerSettings;
  readonly region: string;
  /** Of whichever server of the region answers. */
  readonly federation: Feed;
  readonly compression?: Compression;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

interface Serving {
  readonly replica: Replica;
  readonly log: RemoteLog;
  /** Why it no longer moves on. */
  readonly ended: Promise<Error>;
}

export class ReadReplica {
  readonly #parts: ReadReplicaDeps;
  #serving: Serving | undefined;

  constructor(parts: ReadReplicaDeps) {
    this.#parts = parts;
  }

  /** Undefined while there is none. */
  get serving(): Pick<Serving, "replica"> | undefined {
    return this.#serving;
  }

  /** How old it is at most; infinite while there is none. */
  get ageMs(): number {
    return this.#serving?.log.silenceMs() ?? Number.POSITIVE_INFINITY;
  }

  /** Until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger, region } = this.#parts;
    let told = "";
    while (!signal.aborted) {
      try {
        const next = await this.#open();
        await this.#serving?.replica.close();
        this.#serving = next;
        told = "";
        logger.info({ region, index: next.replica.view.index }, "read replica ready");
        const why = await orAborted(next.ended, signal);
        logger.info({ region, err: why }, "rebuilding the read replica");
      } catch (err) {
        if (signal.aborted) break;
        const text = err instanceof Error ? err.message : String(err);
        if (text !== told) logger.info({ region, err }, "cannot build the read replica yet");
        told = text;
        await pause(clock, isTransient(err) ? SOON_MS : LATE_MS, signal);
      }
    }
    await this.#serving?.replica.close();
  }

  async #open(): Promise<Serving> {
    const { config, region, federation, clock, random, logger, compression = DEFLATE } = this.#parts;
    const token = config.acl.replicationToken;
    const atLeast = this.#serving?.replica.view.index ?? 0;
    const log = new RemoteLog({
      region,
      federation,
      token,
      compression,
      clock,
      logger,
      atLeast,
      admit: (bytes) => this.#admit(bytes),
    });
    const ended = Promise.withResolvers<Error>();
    const { replica } = await openReplica({
      config: { ...config, region },
      openRegion: async () => ({
        log,
        bus: createLocalBus(clock, logger),
        kind: "copy",
        closeTransport: async () => undefined,
      }),
      apply,
      clock,
      random,
      logger,
      onFatal: ended.resolve,
    });
    const failed = ended.promise.then((error) => Promise.reject(error));
    try {
      await Promise.race([log.complete, failed]);
    } catch (error) {
      await replica.close();
      throw error;
    } finally {
      failed.catch(() => undefined);
    }
    return { replica, log, ended: ended.promise };
  }

  #admit(bytes: number): void {
    const { follow } = this.#parts.config.federation;
    if (bytes <= SMALL_BYTES || follow !== undefined) return;
    const text = `its snapshot has ${bytes} bytes; add the region to federation.follow to keep a read replica of it`;
    throw new SteppeError("refused", text);
  }
}
