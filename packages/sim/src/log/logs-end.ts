import type { RegionLogs } from "@steppe/log";
import { markOf } from "@steppe/log/internal";
import { type LogRequests, REQUEST_TIMEOUT_MS } from "./requests.ts";
import { snapshotsOf } from "./snapshots.ts";

/** A process's client for all logs of its region, over the simulated network. */
export function openLogsEnd(requests: LogRequests): RegionLogs {
  const { store } = requests;
  const tell = <T>(read: () => T) => requests.tell(read, undefined, REQUEST_TIMEOUT_MS);
  return {
    async list() {
      const identities = await tell(() => store.streams.map(({ identity }) => identity));
      const found = await Promise.all(identities.map((identity) => requests.about(identity)));
      return identities.flatMap((identity, n) => {
        const told = found[n];
        return told === undefined
          ? []
          : [{ identity, first: told.firstIndex, last: told.lastIndex, sealed: told.sealed }];
      });
    },
    markAt: (log, index) =>
      tell(() => {
        const record = store.find(log)?.at(index);
        return record && markOf(record);
      }),
    create: (identity) => tell(() => store.create(identity)),
    seal: (log) => tell(() => store.seal(log)),
    snapshots: (log) => snapshotsOf(requests, log),
    close: () => requests.close(),
  };
}
