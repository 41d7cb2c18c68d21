// The read replica of one region. It runs in the read-replica process.
//
// 1. It serves reads only after it has caught up with the region once, and never from an earlier state than before.
// 2. When the region no longer has the next entries, the replica is rebuilt. The old state serves reads until then.
//    Open blocking queries then move to the new state.
// 3. A replica for which the heap has no room is dropped, so that the process lives, and serves the other regions.

import { exponentialMs, orAborted, pause } from "@steppe/concurrency";
import { createLocalBus } from "@steppe/log";
import { type Clock, type Logger, messageOf, quote, type Random, roundsPerTurn, SteppeError } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import { type HeapGuard, HeapRefusal, openReplica, type Replica, type ServerSettings } from "@steppe/server";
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
/** The pauses after a replica was dropped. Each attempt downloads the region's snapshot. */
const NO_ROOM = { baseMs: LATE_MS, maxMs: 600_000 };

export function retryMs(error: unknown, { followed }: Pick<ReadReplicaDeps, "followed">): number {
  return isTransient(error) ? SOON_MS * roundsPerTurn(followed?.() ?? 1) : LATE_MS;
}

export interface ReadReplicaDeps {
  readonly config: ServerSettings;
  readonly region: string;
  /** Calls whichever server of the region responds. */
  readonly federation: Feed;
  readonly followed?: RemoteLogDeps["followed"];
  readonly compression?: Compression;
  /** If absent, no replica is dropped for lack of memory. */
  readonly heap?: HeapGuard;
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
  /** How far the replica was when it was dropped. */
  #dropped: RemoteLogDeps["replaces"];
  #drops = 0;
  #logged = "";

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
    const { clock } = this.#deps;
    for (let isBuilt = this.#serving !== undefined; !signal.aborted; isBuilt = false) {
      const pauseMs = await this.#follow(isBuilt, signal).catch((error) => (signal.aborted ? 0 : this.#failed(error)));
      if (pauseMs > 0) await pause(clock, pauseMs, signal);
    }
    await this.#serving?.replica.close();
  }

  /** Resolves when the replica must be rebuilt. */
  async #follow(isBuilt: boolean, signal: AbortSignal): Promise<0> {
    const { clock, logger, region } = this.#deps;
    const next = (isBuilt && this.#serving) || (await this.#open(undefined, signal));
    await this.#replace(next);
    this.#logged = "";
    logger.info({ region, index: next.replica.view.index }, "read replica ready");
    const readyMs = clock.monotonicMs();
    const why = await orAborted(next.ended, signal);
    if (clock.monotonicMs() - readyMs > NO_ROOM.maxMs) this.#drops = 0;
    if (why instanceof HeapRefusal) throw why;
    logger.info({ region, err: why }, "rebuilding the read replica");
    return 0;
  }

  /** Resolves with the pause before the next attempt. */
  async #failed(err: unknown): Promise<number> {
    const { heap, logger, region } = this.#deps;
    if (err instanceof HeapRefusal) {
      await this.#replace(undefined);
      heap?.freed();
      const againInMs = exponentialMs(NO_ROOM, this.#drops++);
      logger.warn({ region, reason: err.message, againInMs }, "dropped a read replica for lack of memory");
      return againInMs;
    }
    const text = messageOf(err);
    if (text !== this.#logged) logger.info({ region, err }, "cannot build the read replica yet");
    this.#logged = text;
    return retryMs(err, this.#deps);
  }

  async #replace(next: Serving | undefined): Promise<void> {
    const old = this.#serving;
    if (old === next) return;
    await old?.replica.close();
    this.#dropped = next === undefined && old !== undefined ? positionOf(old) : undefined;
    this.#serving = next;
    for (const read of this.#reads) read.abort();
  }

  async #open(recording?: ReceivedRecording, signal = new AbortController().signal): Promise<Serving> {
    const { config, region, federation, heap, clock, random, logger, compression = DEFLATE } = this.#deps;
    const token = config.acl.replicationToken;
    const log = new RemoteLog({
      region,
      federation,
      followed: this.#deps.followed,
      token,
      compression,
      clock,
      logger,
      replaces: this.#serving ? positionOf(this.#serving) : this.#dropped,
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
      heap,
      clock,
      random,
      logger,
      onFatal: ended.resolve,
    });
    replica.applier.onApplied(() => {
      const refusal = heap?.refusal("replica", 0);
      if (refusal !== undefined) ended.resolve(refusal);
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

function positionOf({ replica, log }: Serving): RemoteLogDeps["replaces"] {
  return { index: replica.view.index, createdMs: log.identity.CreatedMs };
}
