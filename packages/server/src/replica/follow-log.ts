import { createMutex } from "@steppe/concurrency";
import {
  INDEX_GAP,
  journaledLog,
  type LogIdentity,
  type RegionBus,
  type RegionLog,
  type RegionLogs,
  type SnapshotMeta,
  serverFolder,
} from "@steppe/log";
import {
  describeLoss,
  Fence,
  isRebuildAsked,
  NO_OTHERS,
  respondToPolls,
  selectLog,
  takeRebuildRequest,
  watchLossReports,
  writeLogStatus,
} from "@steppe/log-repair";
import { type Files, type Random, SteppeError } from "@steppe/model";
import type { State } from "@steppe/state";
import type { Compact } from "../compaction/compactor.ts";
import { syncsOwnNats } from "../settings.ts";
import { refuseOtherRegion } from "./check-folder.ts";
import { type LocalStore, openLocalStore } from "./local-store.ts";
import { type RegionConnection, type RegionDeps, recordsOf, type UploadSnapshot } from "./open-region.ts";

/**
 * How a server with a journal accesses its region's logs. A region can have several logs, because each rebuild or
 * restore creates a new log.
 */
export interface LogAccess {
  readonly logs: RegionLogs;
  readonly bus: RegionBus;
  openLog(identity: LogIdentity): Promise<RegionLog>;
  readonly kind: string;
  readonly compact: Compact;
  /** Returns a function that uploads this server's snapshots to the given log's snapshot store. */
  upload?(log: LogIdentity): UploadSnapshot;
  /** Why a new log cannot be created now, if that is known. */
  obstacle?(): Promise<string | undefined>;
  /** Closes the connection that `logs` and the servers' message bus share. */
  close(): Promise<void>;
}

/**
 * Selects the log that is consistent with this server's data and the other servers' reported positions, and follows it.
 * If there is none, waits until a server, possibly this one, has created or rebuilt it.
 */
export async function selectAndFollowLog(
  deps: RegionDeps,
  files: Files,
  connect: (store: LocalStore) => Promise<LogAccess>,
): Promise<RegionConnection> {
  const { config, clock, logger, signal = new AbortController().signal, others = NO_OTHERS } = deps;
  const { region } = config;
  const store = await openLocalStore({ files, folder: serverFolder(config.dataDir), region, logger });
  store.offer(deps.takeDecoded?.());
  refuseOtherRegion(region, store.about?.region, await store.journal.read(store.journal.first));
  for (const loss of await store.lostEntries.unacknowledged()) {
    logger.error(loss, `${describeLoss(loss)}, and no operator has acknowledged that`);
  }
  const name = `${config.name}.${region}`;
  const { logs, bus, openLog, kind, compact, upload, obstacle, close } = await connect(store);
  const held = async () => {
    // Records from a connection that has just closed must be journaled or dropped before this server reports
    // how far its journal reaches.
    await clock.after(1);
    await store.journal.idle();
    return { name, position: store.position() };
  };
  const closing = new AbortController();
  respondToPolls({ bus, logger }, held, closing.signal);
  const say = (status: string) => {
    writeLogStatus(files, config.dataDir, { status, time: clock.wallNs() }).catch((err: unknown) => {
      logger.warn({ err }, "cannot write the log status file");
    });
  };
  const quorum = config.server.bootstrapExpect;
  // A server has room for one incoming snapshot.
  const inOrder = createMutex();
  const replace = (state: State) =>
    inOrder(() =>
      replaceLog(logs, store, state, deps.random).catch(async (error: unknown) => {
        await store.dropIncoming();
        throw error;
      }),
    );
  try {
    await deps.onConnected?.(bus);
    const settled = await selectLog(
      {
        name,
        logs,
        bus,
        clock,
        random: deps.random,
        logger,
        quorum,
        awaitsFirstServer: config.server.awaitsFirstServer,
        journalsNeeded: (best) => deps.logPeers?.journalsNeeded(best),
        position: () => store.position(),
        saveState: async (identity) => {
          const state = await store.loadForRebuild(identity.base);
          const about = await saveFirstSnapshot(logs, store, state, identity);
          store.offer(about && { about, state });
        },
        snapshotIndex: (log) => logs.snapshots(log).newest(),
        obstacle: async () => await obstacle?.(),
        isRebuildAsked: () => isRebuildAsked(files, config.dataDir),
        takeRequest: (refusal) => takeRebuildRequest(files, config.dataDir, refusal),
        discarding: (from, to) =>
          store.lostEntries.record({ epoch: store.position().identity?.epoch ?? 0, from, to }, [], logger),
        waiting: say,
        evidence: deps.lost?.evidence,
      },
      signal,
    );
    const { identity } = settled;
    // The log was rebuilt, which sealed the old stream (closed it to appends). After a power loss, a NATS node that
    // does not sync could keep the sealed stream but lose the metadata entry that ordered the seal, and get stuck, so
    // sync its store now.
    if (settled.verdict.kind === "adopt") await deps.logPeers?.syncStore();
    const log = await openLog(identity);
    await store.follow(log, settled, deps.logPeers !== undefined && syncsOwnNats(config.server));
    say("following");
    const { journal } = store;
    const fence = new Fence({
      name,
      quorum: config.server.regionSize ?? quorum,
      bus,
      clock,
      logger,
      others,
      log,
      own: held,
    });
    return {
      log: journaledLog({ log, journal, fence, clock, logger }),
      bus,
      kind,
      local: {
        files,
        identity,
        compact,
        store,
        folder: `${serverFolder(config.dataDir)}/snapshots`,
        snapshots: store.snapshots,
        source: { kind: "journal", folder: journal.folder },
        upload: upload?.(identity),
      },
      replace,
      watchReports: (onLost) => watchLossReports({ name, bus, log, journal, logger }, onLost, closing.signal),
      logPosition: held,
      closeTransport: async () => {
        closing.abort();
        logs.close();
        await close();
      },
    };
  } catch (error) {
    closing.abort();
    logs.close();
    await bus.close();
    await close();
    throw error;
  }
}

/** Uploads the initial state of a new log, and meanwhile stores a copy. Resolves with the copy's metadata, if any. */
async function saveFirstSnapshot(
  logs: RegionLogs,
  store: LocalStore,
  state: State,
  identity: LogIdentity,
): Promise<SnapshotMeta | undefined> {
  const stored = store.saveIncoming(state, identity);
  await logs
    .snapshots(identity)
    .save(state.index, () => recordsOf(state))
    .finally(() => stored);
  return await stored;
}

/**
 * Replaces the region's log with a new log that starts from `state`. The snapshot is uploaded first, so the region
 * keeps working until the old log is sealed (closed to appends), and a failed upload changes nothing.
 */
async function replaceLog(logs: RegionLogs, store: LocalStore, state: State, random: Random): Promise<number> {
  const found = await logs.list();
  // Servers compare their journals with the checksums in `rebuildSources` to find entries that a log rebuild lost.
  // Clear the checksums: they date from the time of the restored snapshot, and entries that a restore discards must not
  // be reported as lost.
  state.rebuildSources = [];
  state.continueAt(Math.max(state.index, ...found.map(({ last }) => last)) + INDEX_GAP);
  const epoch = 1 + Math.max(...found.map((log) => log.identity.epoch));
  const identity = { epoch, id: random.id().slice(0, 8), base: state.index };
  await saveFirstSnapshot(logs, store, state, identity);
  for (const log of found) if (!log.sealed) await logs.seal(log.identity);
  const last = Math.max(...(await logs.list()).map((log) => log.last));
  if (last > state.index)
    throw new SteppeError("refused", "the log grew too much while the snapshot was being restored; try again");
  if (!(await logs.create(identity)))
    throw new SteppeError("refused", "the log was rebuilt while the snapshot was being restored; try again");
  return state.index;
}
