import {
  createLocalBus,
  type EmbeddedLog,
  INDEX_GAP,
  type LogGapError,
  type LogIdentity,
  type OtherServers,
  openEmbeddedLog,
  type RegionBus,
  type ReplicatedLog,
  type Report,
  SnapshotFolder,
} from "@steppe/log";
import type { Clock, Files, Logger, Random } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { encodeSnapshot, type State } from "@steppe/state";
import { type Compact, compact } from "../compaction/compactor.ts";
import type { EntrySource } from "../compaction/entry-source.ts";
import { keepsJournal, type ServerSettings } from "../settings.ts";
import { hadLog, oldestRecords, refuseLostLog, refuseOtherRegion, regionOfNewest } from "./check-folder.ts";
import type { LocalStore } from "./local-store.ts";
import type { LogPeers } from "./log-peers.ts";
import { serverFolder } from "./operator-files.ts";
import { makePrivateFolder } from "./private-folder.ts";

/** A process's ends of its region's log and bus. */
export interface RegionConnection {
  readonly log: ReplicatedLog;
  readonly bus: RegionBus;
  /** "jetstream" or "embedded". */
  readonly kind: string;
  /** Where a server keeps its own; undefined in a process that keeps nothing. */
  readonly local?: LocalDisk;
  /**
   * Replaces the region's log by one that begins with this state, under an index past all before;
   * resolves with that index. Whoever follows the old one learns that it is gone.
   */
  replace?(state: State): Promise<number>;
  /** Calls `onLost` when another server shows that the log lacks what was applied. */
  watchReports?(onLost: (error: LogGapError) => void): void;
  /** What this server holds of the region's log, once all that it took from it is on its disk. Absent: nothing. */
  logPosition?(): Promise<Report>;
  /** Of what both use, to be called when both are closed. */
  closeTransport(): Promise<void>;
}

export interface RegionDeps {
  readonly config: ServerSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Ends the wait for a log that can be followed. */
  readonly signal?: AbortSignal;
  /** Of the region; those that answer are heard before the log is relied on. */
  readonly others?: OtherServers;
  /** Where the servers run NATS themselves. */
  readonly logPeers?: Pick<LogPeers, "holdsReadLeases" | "journalsNeeded" | "live" | "syncStore"> | undefined;
  /** Why the log that was followed before was left. */
  readonly lost?: LogGapError | undefined;
  /** The log in this process, where it was begun before. */
  readonly begun?: Promise<EmbeddedLog> | undefined;
}

/** A server's own disk. */
export interface LocalDisk {
  readonly files: Files;
  /** Which of the region's logs is followed. */
  readonly identity: LogIdentity;
  /** Of the snapshots. */
  readonly folder: string;
  readonly snapshots: SnapshotFolder;
  /** Snapshot and journal; undefined where the log is trusted alone. */
  readonly store: LocalStore | undefined;
  readonly compact: Compact;
  /** What snapshots are made of. */
  readonly source: EntrySource;
  /** How a snapshot gets to the log without this thread; undefined: by `saveSnapshot`. */
  readonly upload?: UploadSnapshot | undefined;
}

/** Brings a snapshot to the log, as `saveSnapshot` does, without the calling thread reading it. */
export type UploadSnapshot = (snapshot: {
  readonly folder: string;
  readonly index: number;
  /** Beside those that serve, not behind them. */
  readonly urgent: boolean;
  /** Gives up. */
  readonly signal: AbortSignal;
}) => Promise<void>;

export type OpenRegion = (deps: RegionDeps) => Promise<RegionConnection>;

/**
 * Over NATS, or in this process where the configuration names no NATS. Waits for as long as the region's log must not
 * be followed.
 */
export const openRegion: OpenRegion = async (deps) => {
  const { config } = deps;
  if (config.nats === undefined) return await openEmbedded(deps);
  if (config.server.enabled) await makePrivateFolder(createFiles(), serverFolder(config.dataDir), deps.logger);
  // A process without NATS need not load what speaks to it.
  const { openJournaled, openTrusted } = await import("./open-nats-region.ts");
  return config.server.enabled && keepsJournal(config.server) ? await openJournaled(deps) : await openTrusted(deps);
};

/** Of a server that keeps snapshots only. */
export async function openDisk(
  identity: LogIdentity,
  source: EntrySource,
  { dataDir }: ServerSettings,
  logger: Logger,
): Promise<LocalDisk> {
  const files = createFiles();
  const folder = `${serverFolder(dataDir)}/snapshots`;
  await files.makeFolder(folder);
  const snapshots = new SnapshotFolder(files, folder, logger);
  return { files, identity, folder, snapshots, store: undefined, compact, source };
}

export async function* recordsOf(state: State): AsyncGenerator<Uint8Array> {
  yield* encodeSnapshot(state);
}

/**
 * Opens regions. A log in this process is begun at once, for its thread starts while all else of an agent is made; who
 * opens the region a second time opens it again.
 */
export class RegionOpener {
  /** Resolves when that thread is launched, or will not be. Synchronous work before then delays it. */
  readonly launched: Promise<unknown> = Promise.resolve();
  #begun: Promise<EmbeddedLog> | undefined;

  constructor(config: ServerSettings, logger: Logger) {
    if (!config.server.enabled || config.nats !== undefined) return;
    const prepared = prepareLog(config, logger);
    this.#begun = prepared.then(openEmbeddedLog);
    // Told to whoever opens the region.
    this.#begun.catch(() => undefined);
    this.launched = prepared.catch(() => undefined);
  }

  readonly open: OpenRegion = (deps) => {
    const begun = this.#begun;
    this.#begun = undefined;
    return openRegion({ ...deps, begun });
  };

  /** Closes what was begun and not opened. */
  async close(): Promise<void> {
    const log = await this.#begun?.catch(() => undefined);
    this.#begun = undefined;
    await log?.close();
  }
}

async function prepareLog(config: ServerSettings, logger: Logger): Promise<Parameters<typeof openEmbeddedLog>[0]> {
  const folder = serverFolder(config.dataDir);
  const files = createFiles();
  await makePrivateFolder(files, folder, logger);
  await refuseLostLog(files, folder);
  return { path: `${folder}/log.db`, mustExist: await hadLog(files, folder), logger };
}

const FIRST_LOG: LogIdentity = { epoch: 0, id: "", base: 0 };

async function openEmbedded({ config, clock, logger, begun }: RegionDeps): Promise<RegionConnection> {
  const log = await (begun ?? prepareLog(config, logger).then(openEmbeddedLog));
  const source: EntrySource = { kind: "pieces", pieces: (from, to) => log.recordChunks(from, to) };
  const disk = await openDisk(FIRST_LOG, source, config, logger);
  try {
    refuseOtherRegion(config.region, await regionOfNewest(disk.snapshots), await oldestRecords(log));
  } catch (error) {
    await log.close();
    throw error;
  }
  return {
    log,
    bus: createLocalBus(clock, logger),
    kind: "embedded",
    local: {
      ...disk,
      upload: ({ index, signal }) => log.saveSnapshotFile(index, disk.snapshots.pathOf(index), signal),
    },
    replace: async (state) => {
      state.continueAt(Math.max(await log.lastIndex(), state.index) + INDEX_GAP);
      await log.restart(state.index, () => recordsOf(state));
      return state.index;
    },
    closeTransport: async () => undefined,
  };
}
