import type { LogIdentity, RegionLog } from "@steppe/log";
import { silentLogger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { encodeSnapshot, State } from "@steppe/state";
import { type LocalStore, openLocalStore } from "../replica/local-store.ts";

export const FIRST: LogIdentity = { epoch: 0, id: "", base: 0 };

/**
 * A stub of a log that was never rebuilt (epoch 0), with a snapshot at `index`, and truncated to the ten entries up to
 * that index.
 */
export function cutLog(index: number): RegionLog {
  const state = new State();
  state.continueAt(index);
  const data = Buffer.concat([...encodeSnapshot(state)]);
  const log: Partial<RegionLog> = {
    identity: FIRST,
    firstIndex: async () => index - 9,
    loadSnapshot: async () => ({ index, data }),
  };
  return log as RegionLog;
}

export const FOLLOW = { identity: FIRST, verdict: { kind: "follow" } } as const;

export async function storeWith(folder: string, entries: number): Promise<LocalStore> {
  const store = await openLocalStore({ files: createFiles(), folder, region: "eu", logger: silentLogger });
  if (entries === 0) return store;
  await store.journal.restart(FIRST, 0);
  const payload = new Uint8Array([1]);
  await store.journal.append(Array.from({ length: entries }, (_, n) => ({ index: n + 1, payload })));
  return store;
}
