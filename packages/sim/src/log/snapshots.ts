import type { LogIdentity, SnapshotData } from "@steppe/log";
import type { SnapshotStore } from "@steppe/log/internal";
import type { LogRequests } from "./requests.ts";

/** A process's client for the snapshot store of one log. */
export function snapshotsOf(requests: LogRequests, log: LogIdentity): SnapshotStore {
  const { store } = requests;
  return {
    async save(index, data) {
      const copy = (await wholeSnapshot(data)).slice();
      await requests.state(() => store.keepSnapshot(log, { index, data: copy }));
    },
    newest: () => requests.state(() => store.snapshotOf(log)?.index ?? 0),
    load: () => requests.state(() => store.snapshotOf(log)),
  };
}

export async function wholeSnapshot(data: SnapshotData): Promise<Uint8Array> {
  if (data instanceof Uint8Array) return data;
  const chunks: Uint8Array[] = [];
  for await (const chunk of data()) chunks.push(chunk);
  return Buffer.concat(chunks);
}
