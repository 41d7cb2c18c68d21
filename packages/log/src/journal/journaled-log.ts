import { pause, RETRY_MS } from "@steppe/concurrency";
import { type Clock, FileError, type Logger } from "@steppe/model";
import type { LogRecord, RegionLog, ReplicatedLog } from "../log.ts";
import { SyncTimer } from "../sync-timer.ts";
import type { Journal } from "./journal.ts";

/** Holds back all use of a log while it is verified against the servers' journals. */
export interface LogFence {
  /** Resolves once the log is verified, with a signal that aborts when it must be verified again. */
  pass(signal: AbortSignal): Promise<AbortSignal>;
  append(send: () => Promise<number>, signal?: AbortSignal): Promise<number>;
  query<T>(ask: () => Promise<T>, signal?: AbortSignal): Promise<T>;
  close(): void;
}

export interface JournaledLogOptions {
  readonly log: RegionLog;
  /** Must have the same log identity as `log`. */
  readonly journal: Journal;
  /** The fence that guards `log`. Closing the journaled log also closes the fence. */
  readonly fence: LogFence;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Wraps a log so that every delivered record is also written to the journal. Supports only one reader.
 *
 * A batch is delivered while it is being written, together with a promise of its durability, and the next batch waits
 * for that promise. Records already in the journal are read from the journal. While disk writes fail, delivery stalls
 * and the error is logged. While the fence is up, the log is neither read nor written.
 */
export function journaledLog({ log, journal, fence, clock, logger }: JournaledLogOptions): ReplicatedLog {
  const syncs = new SyncTimer("journal", journal.folder, clock);
  const write = async (records: readonly LogRecord[], signal: AbortSignal, isWanted: () => boolean) => {
    for (;;) {
      try {
        await journal.repair();
        await syncs.time(journal.append(records));
        return;
      } catch (error) {
        if (!(error instanceof FileError)) throw error;
        logger.error(
          { err: error, index: records[0]?.index },
          "cannot write to the journal; writes are not acknowledged until it recovers",
        );
        await pause(clock, RETRY_MS, signal);
        if (signal.aborted || !isWanted()) throw error;
      }
    }
  };

  return {
    created: log.created,
    get payloadMax() {
      return log.payloadMax;
    },
    syncs,
    append: (payload, signal, graceMs) => fence.append(() => log.append(payload, signal, graceMs), signal),
    leaderSyncMs: () => log.leaderSyncMs?.() ?? 0,
    async tail(after, deliver, signal) {
      for (let next = after + 1; next <= journal.last && !signal.aborted; ) {
        const records = await journal.read(next);
        await deliver(records);
        next += records.length;
      }
      const take = async (records: readonly LogRecord[]) => {
        let failed = false;
        const durable = write(records, signal, () => !failed);
        // Avoids an unhandled rejection if the reader fails before awaiting this promise.
        durable.catch(() => undefined);
        try {
          await deliver(records, durable);
        } catch (error) {
          failed = true;
          throw error;
        } finally {
          // Never return while a journal write is still in flight.
          await durable.catch(() => undefined);
        }
      };
      while (!signal.aborted) {
        const broken = await fence.pass(signal).catch((error: unknown) => {
          if (signal.aborted) return signal;
          throw error;
        });
        // After a reconnect or leader change, records that did not reach the journal are read again.
        await log.tail(journal.last, take, AbortSignal.any([signal, broken]), journal.lastMark);
      }
    },
    lastIndex: (signal) => fence.query(() => log.lastIndex(signal), signal),
    firstIndex: (signal) => log.firstIndex(signal),
    truncate: (index) => log.truncate(index),
    saveSnapshot: (index, data) => log.saveSnapshot(index, data),
    loadSnapshot: () => log.loadSnapshot(),
    silenceMs: () => log.silenceMs(),
    ...(log.replicas && { replicas: log.replicas.bind(log) }),
    close: async () => {
      fence.close();
      await log.close();
      await journal.close();
    },
  };
}
