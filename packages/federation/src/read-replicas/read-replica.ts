// The read replica of one region. It runs in the read-replica process.
//
// 1. It serves reads only after it has caught up with the region once, and never from an earlier state than before.
// 2. When the region no longer has the next entries, the replica is rebuilt. The old state serves reads until then.
//    Open blocking queries then move to the new state.

import { orAborted, pause } from "@steppe/concurrency";
import { createLocalBus } from "@steppe/log";
import { type Clock, type Logger, messageOf, quote, type Random, SteppeError } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import { openReplica, type Replica, type ServerSettings } from "@steppe/server";
import { apply } from "@steppe/state";
import { type Compression, DEFLATE } from "./compression.ts";
import type { Feed } from "./feed.ts";
import { isTransient, type ReceivedRecording, RemoteLog, type RemoteLogDeps } from "./remote-log.ts";

/**
 * The snapshot size of about 300,000 allocations. A larger region gets a read replica only if the operator asks for
 * one, with the `federation.follow` option.
 */
const SMALL_BYTES = 64 * 2 ** 20;
/** The pause after a transient failure. */
const SOON_MS = 250;
/**
 * The pause after other failures: the region runs an older release, does not know this server's ACL replication token
 * yet, or is too large.
 */
const LATE_MS = 5_000;

export function retryMs(error: unknown): number {
  return isTransient(error) ? SOON_MS : LATE_MS;
}

export interface ReadReplicaDeps {
  readonly config: ServerSettings;
  readonly region: string;
  /** Calls whichever server of the region responds. */
  readonly federation: Feed;
  readonly followed?: RemoteLogDeps["followed"];
  readonly compression?: Compression;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

interface Serving {
  readonly replica: Replica;
  readonly log: RemoteLog;
  /** Resolves with the reason when the replica stops following the region. */
  readonly ended: Promise<Error>;
}

export class ReadReplica {
  readonly #deps: ReadReplicaDeps;
  #serving: Serving | undefined;
  /** One controller for each read in progress on `#serving`, aborted when the replica is replaced. */
  readonly #reads: Set<AbortController> = new Set();

  constructor(deps: ReadReplicaDeps) {
    this.#deps = deps;
  }

  /** Undefined until the replica is built. */
  get serving(): Pick<Serving, "replica"> | undefined {
    return this.#serving;
  }

  /** An upper bound on the replica's staleness; infinite until the replica is built. */
  get ageMs(): number {
    return this.#serving?.log.silenceMs() ?? Number.POSITIVE_INFINITY;
  }

  /** Runs `read`, and runs it again if the replica is replaced meanwhile. Undefined until the replica is built. */
  async serve<T>(
    signal: AbortSignal,
    read: (replica: Replica, signal: AbortSignal) => Promise<T>,
  ): Promise<T | undefined> {
    while (this.#serving !== undefined) {
      const replaced = new AbortController();
      this.#reads.add(replaced);
      try {
        return await read(this.#serving.replica, AbortSignal.any([signal, replaced.signal]));
      } catch (error) {
        if (!replaced.signal.aborted) throw error;
      } finally {
        this.#reads.delete(replaced);
      }
    }
    return undefined;
  }

  /**
   * Builds the replica from a snapshot and log records of the region that were fetched earlier. Call this before `run`,
   * which builds the replica from the region itself if this fails.
   */
  async restore(recording: ReceivedRecording): Promise<void> {
    const { logger, region } = this.#deps;
    try {
      this.#serving = await this.#open(recording);
    } catch (err) {
      logger.warn({ region, err }, "cannot build the read replica from its recording");
    }
  }

  /** Follows the region until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger, region } = this.#deps;
    let logged = "";
    for (let restored = this.#serving; !signal.aborted; restored = undefined) {
      try {
        const next = restored ?? (await this.#open(undefined, signal));
        if (next !== this.#serving) await this.#serving?.replica.close();
        this.#serving = next;
        for (const read of this.#reads) read.abort();
        logged = "";
        logger.info({ region, index: next.replica.view.index }, "read replica ready");
        const why = await orAborted(next.ended, signal);
        logger.info({ region, err: why }, "rebuilding the read replica");
      } catch (err) {
        if (signal.aborted) break;
        const text = messageOf(err);
        if (text !== logged) logger.info({ region, err }, "cannot build the read replica yet");
        logged = text;
        await pause(clock, retryMs(err), signal);
      }
    }
    await this.#serving?.replica.close();
  }

  async #open(recording?: ReceivedRecording, signal = new AbortController().signal): Promise<Serving> {
    const { config, region, federation, clock, random, logger, compression = DEFLATE } = this.#deps;
    const token = config.acl.replicationToken;
    const old = this.#serving;
    const log = new RemoteLog({
      region,
      federation,
      followed: this.#deps.followed,
      token,
      compression,
      clock,
      logger,
      replaces: old && { index: old.replica.view.index, createdMs: old.log.identity.CreatedMs },
      recording,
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
      signal.throwIfAborted();
      await orAborted(Promise.race([log.complete, failed]), signal);
      const { logVersion } = replica.view;
      if (logVersion < OLDEST_PEER.logVersion) {
        const remedy = `upgrade it to ${OLDEST_PEER.release} or later`;
        throw new SteppeError("refused", `region ${quote(region)} uses log version ${logVersion}; ${remedy}`);
      }
    } catch (error) {
      await replica.close();
      throw error;
    } finally {
      failed.catch(() => undefined);
    }
    return { replica, log, ended: ended.promise };
  }

  #admit(bytes: number): void {
    const { follow } = this.#deps.config.federation;
    if (bytes <= SMALL_BYTES || follow !== undefined) return;
    const text = `its snapshot has ${bytes} bytes; add the region to federation.follow to keep a read replica of it`;
    throw new SteppeError("refused", text);
  }
}
