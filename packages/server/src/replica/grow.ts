/**
 * Grows a region from one server with an embedded log to several servers on NATS, without losing a write.
 *
 * 1. The server runs alone until enough new servers are waiting for the first NATS log, which they cannot create alone.
 * 2. The server stops serving, and stores its whole state as a snapshot of `EMBEDDED_LOG`.
 * 3. The server deletes the embedded log. A crash before this step leads back to step 1, and a later crash to step 4.
 * 4. The server that holds such a snapshot creates the region's first NATS log from it (`log-repair/src/rebuild`).
 *
 * Writes wait from step 2 to the end. Each step hands its state to the next, so the state is decoded only once, to verify
 * the snapshot, and is never in memory twice.
 */

import { pause, retry } from "@steppe/concurrency";
import { EMBEDDED_LOG, openEmbeddedLog, type SnapshotMeta, serverFolder } from "@steppe/log";
import { connectNats, createNatsBus } from "@steppe/log/nats";
import { decodeReport, REPORTS } from "@steppe/log-repair";
import type { Clock, Logger } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { collectGarbage, createFiles } from "@steppe/runtime";
import { apply, type State } from "@steppe/state";
import type { NatsConfig, ServerSettings } from "../settings.ts";
import { acceptsIncomplete } from "../upgrade/incomplete-snapshots.ts";
import { type DecodedSnapshot, type LocalStore, openLocalStore } from "./local-store.ts";
import { natsOptions } from "./open-nats-region.ts";
import { loadState } from "./open-replica.ts";

/** How long each round collects reports from new servers, which report twice a second. */
const WINDOW_MS = 1000;

export type { DecodedSnapshot };

export interface GrowDeps {
  readonly config: ServerSettings;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Resolves once enough new servers are waiting for the region's first NATS log, or when the signal aborts. */
export async function untilNewServersWait(deps: GrowDeps, nats: NatsConfig, signal: AbortSignal): Promise<void> {
  const { name, region, server } = deps.config;
  const connect = () => connectNats({ ...natsOptions(nats), name: `${name}.${region}.grow`, logger: deps.logger });
  const connection = await retry(deps.clock, signal, connect, (err) => {
    deps.logger.warn({ err }, "cannot connect to nats-server; trying again");
    return WINDOW_MS;
  });
  if (connection === undefined) return;
  const bus = createNatsBus(connection, region, deps);
  const isNew = new Map<string, boolean>();
  const hear = (payload: Uint8Array) => {
    const report = decodeReport(payload);
    isNew.set(report.name, report.position.identity === undefined);
  };
  bus.subscribe(REPORTS, hear, signal);
  // Wait for exactly `bootstrap_expect - 1` new servers, all without data. One more, and the new servers would create
  // an empty log by themselves, unless they await this one. A server that already has data got it from a different log.
  const wanted = (server.bootstrapExpect ?? 1) - 1;
  const areThere = () =>
    (server.awaitsFirstServer ? isNew.size >= wanted : isNew.size === wanted) && [...isNew.values()].every(Boolean);
  while (!signal.aborted && !areThere()) {
    isNew.clear();
    await pause(deps.clock, WINDOW_MS, signal);
  }
  await bus.close();
  await connection.close();
}

/**
 * Saves the embedded log's state as a snapshot, then deletes the embedded log. The server must be closed, and
 * `takeState` hands over its state. Resolves with the snapshot as it was read back.
 */
export async function leaveEmbeddedLog(
  { config, logger }: GrowDeps,
  takeState: () => State | undefined,
): Promise<DecodedSnapshot> {
  const files = createFiles();
  const folder = serverFolder(config.dataDir);
  const store = await openLocalStore({ files, folder, region: config.region, logger });
  const save = async () => store.saveSnapshot(await loadEmbeddedLog(folder, takeState(), logger), EMBEDDED_LOG);
  const stored = await save()
    .then((about) => readBack(store, about))
    .finally(() => store.journal.close());
  // Sorted by name, so that a crash never leaves `log.db` without SQLite's write-ahead log, `log.db-wal`.
  for (const name of (await files.list(folder)).filter((it) => it.startsWith("log.db")).sort()) {
    await files.remove(`${folder}/${name}`);
    await files.syncFolder(folder);
  }
  logger.info({ index: stored.about.index }, "moving the embedded log to NATS");
  return stored;
}

async function readBack(store: LocalStore, about: SnapshotMeta): Promise<DecodedSnapshot> {
  // V8 would keep the saved state until the heap has doubled.
  collectGarbage();
  const state = await store.loadSnapshot();
  if (state.digest.value !== about.digest) throw new Error("the snapshot differs from the embedded log");
  return { about, state };
}

/** Applies the entries that `served` lacks. Starts from the log's snapshot if a restore has made `served` obsolete. */
async function loadEmbeddedLog(folder: string, served: State | undefined, logger: Logger): Promise<State> {
  const log = await openEmbeddedLog({ path: `${folder}/log.db`, mustExist: true, logger });
  try {
    const goesOn = served !== undefined && served.index + 1 >= (await log.firstIndex());
    const state = goesOn ? served : await loadState(log, () => acceptsIncomplete(createFiles(), folder), logger);
    const last = await log.lastIndex();
    const done = new AbortController();
    if (state.index === last) return state;
    await log.tail(
      state.index,
      (records) => {
        for (const { index, payload } of records) apply(state, index, Entry.decode(payload));
        if (state.index === last) done.abort();
      },
      done.signal,
    );
    return state;
  } finally {
    await log.close();
  }
}
