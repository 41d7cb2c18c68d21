// Mutants of the log client: versions with a deliberate bug, which the simulator's checks must catch.

import type { RegionLog } from "@steppe/log";
import { Entry } from "@steppe/proto";
import { rewriteSnapshot } from "@steppe/state/internal";
import type { LogEnd } from "../log/log-end.ts";
import { wholeSnapshot } from "../log/snapshots.ts";

/** Returns the real log with some of its methods replaced. */
export function instead(real: RegionLog, replaced: Partial<RegionLog>): RegionLog {
  return {
    identity: real.identity,
    span: (signal) => real.span(signal),
    markAt: (index, signal) => real.markAt(index, signal),
    onBreak: (listener) => real.onBreak(listener),
    payloadMax: real.payloadMax,
    append: (...given) => real.append(...given),
    leaderSyncMs: () => real.leaderSyncMs?.() ?? 0,
    tail: (after, deliver, ...rest) => real.tail(after, deliver, ...rest),
    lastIndex: (signal) => real.lastIndex(signal),
    firstIndex: (signal) => real.firstIndex(signal),
    truncate: (index) => real.truncate(index),
    saveSnapshot: (index, data) => real.saveSnapshot(index, data),
    loadSnapshot: () => real.loadSnapshot(),
    silenceMs: () => real.silenceMs(),
    close: () => real.close(),
    ...replaced,
  };
}

/** An entry that is sent again carries new request IDs. */
export function renameRetries(real: RegionLog): RegionLog {
  const sent = new WeakSet<Uint8Array>();
  return instead(real, {
    append: (payload, ...rest) => {
      if (!sent.has(payload)) {
        sent.add(payload);
        return real.append(payload, ...rest);
      }
      const entry = Entry.decode(payload);
      for (const command of entry.Commands) command.RequestID += "'";
      return real.append(Entry.encode(entry).finish(), ...rest);
    },
  });
}

/** Any NATS node that responds is trusted to know the log's last index. */
export function believeAnyNode(real: LogEnd): RegionLog {
  return instead(real, { lastIndex: (signal) => real.lastIndexByHearsay(signal) });
}

/**
 * Reads trust the log's NATS leader to be current until NATS's own election timeout, although the servers can have
 * elected another leader earlier.
 */
export function ignoreReadLeases(real: LogEnd): RegionLog {
  real.ignoreReadLeases();
  return real;
}

/** Snapshots leave out the evaluations. */
export function forgetEvaluations(real: RegionLog): RegionLog {
  return instead(real, {
    saveSnapshot: async (index, data) =>
      real.saveSnapshot(
        index,
        rewriteSnapshot(await wholeSnapshot(data), ({ $case }) => $case !== "Evaluation"),
      ),
  });
}

/** Every 200th record reaches this replica empty. */
export function blankRecords(real: RegionLog): RegionLog {
  return instead(real, {
    tail: (after, deliver, ...rest) =>
      real.tail(
        after,
        (records) =>
          deliver(records.map((record) => (record.index % 200 === 0 ? { ...record, payload: BLANK } : record))),
        ...rest,
      ),
  });
}

const BLANK = Entry.encode({ Time: 0, Commands: [] }).finish();
