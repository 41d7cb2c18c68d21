import type { RegionLogs } from "@steppe/log";
import { markOf } from "@steppe/log/internal";
import { type LogRequests, REQUEST_TIMEOUT_MS } from "./requests.ts";
import { snapshotsOf } from "./snapshots.ts";

/**
 * A process's client for its region's current log and the logs that rebuilds superseded, over the simulated network.
 */
export function openLogsEnd(requests: LogRequests): RegionLogs {
  const { store } = requests;
  const runOnLeader = <T>(read: () => T) => requests.runOnLeader(read, undefined, REQUEST_TIMEOUT_MS);
  return {
    async list() {
      const identities = await runOnLeader(() => store.streams.map(({ identity }) => identity));
      const found = await Promise.all(identities.map((identity) => requests.about(identity)));
      return identities.flatMap((identity, n) => {
        const info = found[n];
        return info === undefined
          ? []
          : [{ identity, first: info.firstIndex, last: info.lastIndex, sealed: info.sealed }];
      });
    },
    markAt: (log, index) =>
      runOnLeader(() => {
        const record = store.find(log)?.at(index);
        return record && markOf(record);
      }),
    create: (identity) => runOnLeader(() => store.create(identity)),
    seal: (log) => runOnLeader(() => store.seal(log)),
    snapshots: (log) => snapshotsOf(requests, log),
    close: () => requests.close(),
  };
}
