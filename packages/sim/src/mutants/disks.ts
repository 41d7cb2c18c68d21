// Deliberate bugs for the checks to catch: servers that do not persist acknowledged writes, or do not notice their
// loss.
import { LogGapError, type RegionBus, type RegionLog } from "@steppe/log";
import { REPORTS } from "@steppe/log-repair";
import type { AppendFile, Files } from "@steppe/model";
import { LogReport } from "@steppe/proto";
import type { Life } from "../kernel/life.ts";
import { instead } from "./log.ts";

/** A write is acknowledged before the journal has it durably. */
export function neverSync(real: Files): Files {
  const unsynced = (file: AppendFile): AppendFile => ({
    get size() {
      return file.size;
    },
    append: (bytes) => file.append(bytes),
    sync: async () => undefined,
    close: () => file.close(),
  });
  // Only journal files skip the sync: if a power loss damaged other files, the server would refuse to start, and no
  // check would see the lost write.
  const faulty = (path: string, file: AppendFile): AppendFile => (path.includes("/journal/") ? unsynced(file) : file);
  return {
    ...real,
    create: async (path) => faulty(path, await real.create(path)),
    open: async (path) => faulty(path, await real.open(path)),
  };
}

/** When a log that lost records is rebuilt, each server believes that its own journal has the most entries. */
export function boast(real: RegionBus): RegionBus {
  return {
    ...real,
    subscribe: (subject, handle, signal) => {
      const belittle = (payload: Uint8Array) =>
        handle(LogReport.encode({ ...LogReport.decode(payload), Last: 1 }).finish());
      real.subscribe(subject, subject === REPORTS ? belittle : handle, signal);
    },
  };
}

/** A log that has lost its newest records is treated as intact. */
export function overlookLoss(real: RegionLog, life: Life): RegionLog {
  return instead(real, {
    span: async (signal) => {
      const span = await real.span(signal);
      return span && { ...span, last: Number.MAX_SAFE_INTEGER };
    },
    markAt: async () => undefined,
    tail: async (after, deliver, signal) => {
      let at = after;
      while (!signal.aborted) {
        try {
          await real.tail(
            at,
            async (records) => {
              await deliver(records);
              at = records.at(-1)?.index ?? at;
            },
            signal,
          );
        } catch (error) {
          if (!(error instanceof LogGapError)) throw error;
          await life.clock.after(100);
        }
      }
    },
  });
}
