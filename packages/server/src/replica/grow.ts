/**
 * From one server on its embedded log to several on NATS, without losing a write.
 *
 * 1. The server serves alone until enough new servers wait for the region's first log. They cannot make it without it.
 * 2. It stops serving, and stores its whole state as a snapshot of `EMBEDDED_LOG`.
 * 3. It removes the embedded log. After a crash before this step it serves alone again; after it, it goes on with 4.
 * 4. Whoever holds such a snapshot makes the region's first log from it (`log/src/recovery`).
 */
import { decodeReport, EMBEDDED_LOG, openEmbeddedLog, REPORTS } from "@steppe/log";
import { connectNats, createNatsBus } from "@steppe/log/nats";
import { type Clock, type Logger, pause, retry } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { createFiles } from "@steppe/runtime";
import { apply, type State } from "@steppe/state";
import type { NatsConfig, ServerSettings } from "../settings.ts";
import { acceptsIncomplete } from "../upgrade/incomplete-snapshots.ts";
import { openLocalStore } from "./local-store.ts";
import { natsOptions } from "./open-nats-region.ts";
import { loadState } from "./open-replica.ts";
import { serverFolder } from "./operator-files.ts";

/** New servers report twice a second. */
const WINDOW_MS = 1000;

export interface GrowDeps {
  readonly config: ServerSettings;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Step 1. Resolves early when the signal aborts. */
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
  // One more new server, and they make a log by themselves. One that holds data belongs to another history.
  const areThere = () => isNew.size === (server.bootstrapExpect ?? 1) - 1 && [...isNew.values()].every(Boolean);
  while (!signal.aborted && !areThere()) {
    isNew.clear();
    await pause(deps.clock, WINDOW_MS, signal);
  }
  await bus.close();
  await connection.close();
}

/** Steps 2 and 3, while the server is closed. */
export async function leaveEmbeddedLog({ config, logger }: GrowDeps): Promise<void> {
  const files = createFiles();
  const folder = serverFolder(config.dataDir);
  const state = await loadEmbeddedLog(folder, logger);
  const store = await openLocalStore({ files, folder, region: config.region, logger });
  try {
    await store.saveSnapshot(state, EMBEDDED_LOG);
    const stored = await store.loadSnapshot();
    if (stored.digest.value !== state.digest.value) throw new Error("the snapshot differs from the embedded log");
  } finally {
    await store.journal.close();
  }
  // In order of their names, so the log goes before the files that it needs.
  for (const name of (await files.list(folder)).filter((it) => it.startsWith("log.db")).sort()) {
    await files.remove(`${folder}/${name}`);
    await files.syncFolder(folder);
  }
  logger.info({ index: state.index }, "moving the embedded log to NATS");
}

async function loadEmbeddedLog(folder: string, logger: Logger): Promise<State> {
  const log = await openEmbeddedLog({ path: `${folder}/log.db`, mustExist: true, logger });
  try {
    const state = await loadState(log, () => acceptsIncomplete(createFiles(), folder), logger);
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
