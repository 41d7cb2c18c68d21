// Keeps another region's snapshot and log entries as bytes, from which the read-replica process can build a replica
// later. It runs in the server, and avoids starting that process while the region is small and quiet, and nobody reads
// its replica.
//
// 1. It decodes and applies nothing, so no content of a log can stall or crash the server.
// 2. It holds at most `RECORDING_BYTES` of a region. A recording that is full is replaced by a new recording from a
//    newer snapshot.
// 3. If a recording fills up or breaks off within `LASTS_MS`, the recorder leaves the region to the read-replica
//    process. That limits what the region's load costs the server. The first gap is excused: every region's feed has
//    one when it begins to mask secrets.

import { pause } from "@steppe/concurrency";
import { encodeRecord, LogGapError } from "@steppe/log";
import { SteppeError } from "@steppe/model";
import { DEFLATE } from "./compression.ts";
import { type ReadReplicaDeps, retryMs } from "./read-replica.ts";
import { type Recording, RemoteLog } from "./remote-log.ts";

/** The limit on a region's recorded snapshot and entries. Small enough that a read can wait while all are applied. */
const RECORDING_BYTES = 2 * 2 ** 20;
/**
 * If a recording fills up sooner than this, the read-replica process takes over. By default, a region takes a snapshot
 * at least this often, so a recording that lasts longer can start again from a newer snapshot.
 */
const LASTS_MS = 3_600_000;

export class Recorder {
  readonly #deps: Omit<ReadReplicaDeps, "random">;
  #recording: (() => Recording) | undefined;

  constructor(deps: Omit<ReadReplicaDeps, "random">) {
    this.#deps = deps;
  }

  /** Undefined until the recorder has caught up with the region once. */
  get recording(): Recording | undefined {
    return this.#recording?.();
  }

  /** Records the other region's log until the signal aborts, or the region needs the read-replica process instead. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger, region } = this.#deps;
    for (let logged = "", hadGap = false; !signal.aborted; ) {
      const beganMs = clock.monotonicMs();
      try {
        await this.#record(signal);
      } catch (err) {
        if (signal.aborted) return;
        if (err instanceof SteppeError) {
          if (err.message !== logged) logger.info({ region, err }, "cannot build the read replica yet");
          logged = err.message;
          await pause(clock, retryMs(err, this.#deps), signal);
        } else if (err instanceof LogGapError && !hadGap) {
          hadGap = true;
        } else if (clock.monotonicMs() - beganMs < LASTS_MS) {
          logger.info({ region, reason: String(err) }, "a region needs the read-replica process");
          return;
        }
      }
    }
  }

  async #record(signal: AbortSignal): Promise<void> {
    const { config, compression = DEFLATE, logger, region } = this.#deps;
    const token = config.acl.replicationToken;
    const log = new RemoteLog({ ...this.#deps, token, compression, admit: requireRoom });
    const snapshot = await log.loadSnapshot();
    // The uninitialized buffer uses physical memory only as its pages are written.
    const records = Buffer.allocUnsafeSlow(RECORDING_BYTES);
    let length = 0;
    void log.complete.then(() => {
      this.#recording = () => ({
        ...log.identity,
        snapshot,
        records: records.subarray(0, length),
        ageMs: log.silenceMs(),
      });
      logger.info({ region }, "read replica recorded");
    });
    await log.tail(
      snapshot?.index ?? 0,
      (delivered) => {
        for (const bytes of delivered.map(encodeRecord)) {
          requireRoom((snapshot?.data.length ?? 0) + length + bytes.length);
          records.set(bytes, length);
          length += bytes.length;
        }
      },
      signal,
    );
  }
}

function requireRoom(bytes: number): void {
  if (bytes > RECORDING_BYTES) throw new Error(`its snapshot and log have more than ${RECORDING_BYTES} bytes`);
}
