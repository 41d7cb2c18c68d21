import {
  createLocalBus,
  type EmbeddedLog,
  INDEX_GAP,
  type LogGapError,
  type LogIdentity,
  openEmbeddedLog,
  type RegionBus,
  type ReplicatedLog,
  type Report,
  SnapshotFolder,
  serverFolder,
} from "@steppe/log";
import type { OtherServers } from "@steppe/log-repair";
import type { Clock, Files, Logger, Random } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { encodeSnapshot, type State } from "@steppe/state";
import { type Compact, compact } from "../compaction/compactor.ts";
import type { EntrySource } from "../compaction/entry-source.ts";
import { keepsJournal, type ServerSettings } from "../settings.ts";
import { hadLog, oldestRecords, refuseLostLog, refuseOtherRegion, regionOfNewest } from "./check-folder.ts";
import type { DecodedSnapshot, LocalStore } from "./local-store.ts";
import type { LogPeers } from "./log-peers.ts";
import { makePrivateFolder } from "./private-folder.ts";

/** A process's connections to its region's log and message bus. */
export interface RegionConnection {
  readonly log: ReplicatedLog;
  readonly bus: RegionBus;
  /** "jetstream" or "embedded". */
  readonly kind: string;
  /** The server's local storage; undefined in a process that stores nothing, such as a worker. */
  readonly local?: LocalDisk;
  /**
   * Replaces the region's log with a new log that starts from `state`, at an index above all earlier indexes. Resolves
   * with that index. Followers of the old log learn that it is gone.
   */
  replace?(state: State): Promise<number>;
  /**
   * Calls `onLost` when the log position that another server reports shows that the log has lost entries that were
   * already applied.
   */
  watchReports?(onLost: (error: LogGapError) => void): void;
  /** This server's position in the log, once all received entries are on its disk. Absent without a journal. */
  logPosition?(): Promise<Report>;
  /** Closes the connection that the log and the bus share. Call it after closing both. */
  closeTransport(): Promise<void>;
}

export interface RegionDeps {
  readonly config: ServerSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Aborts the wait for a log that is safe to follow. */
  readonly signal?: AbortSignal;
  /** The region's other servers, which are polled for their log positions before this server trusts the log. */
  readonly others?: OtherServers;
  /** The region's NATS nodes. Set only if the servers run NATS themselves. */
  readonly logPeers?:
    | Pick<LogPeers, "holdsReadLeases" | "journalsNeeded" | "live" | "syncMsOf" | "syncStore">
    | undefined;
  /** When the region is reopened: the error that made this server abandon the previous log. */
  readonly lost?: LogGapError | undefined;
  /** Called once a server can reach the other servers over NATS, which may be long before it has a log and a state. */
  readonly onConnected?: ((bus: RegionBus) => Promise<unknown>) | undefined;
  /** Hands over the state of the server's snapshot, if this process has just decoded it (`grow.ts`). */
  readonly takeDecoded?: (() => DecodedSnapshot | undefined) | undefined;
  /** The embedded log, if `RegionOpener` has already started to open it. */
  readonly begun?: Promise<EmbeddedLog> | undefined;
}

/** A server's local storage for snapshots and its journal. */
export interface LocalDisk {
  readonly files: Files;
  /** The log that this server follows. */
  readonly identity: LogIdentity;
  /** The directory of the snapshot files. */
  readonly folder: string;
  readonly snapshots: SnapshotFolder;
  /** The snapshot and journal; undefined if the server keeps no journal and relies on the log alone. */
  readonly store: LocalStore | undefined;
  readonly compact: Compact;
  /** Where to read the entries since the last snapshot, to build the next one: from the journal or from the log. */
  readonly source: EntrySource;
  /** Uploads a snapshot to the log off the main thread. If undefined, the log's `saveSnapshot` is used. */
  readonly upload?: UploadSnapshot | undefined;
}

/** Uploads a snapshot file to the log, like `saveSnapshot`, but without reading the file on the calling thread. */
export type UploadSnapshot = (snapshot: {
  readonly folder: string;
  readonly index: number;
  /** Upload at normal CPU priority, instead of below the server's. */
  readonly urgent: boolean;
  /** Cancels the upload. */
  readonly signal: AbortSignal;
}) => Promise<void>;

export type OpenRegion = (deps: RegionDeps) => Promise<RegionConnection>;

/**
 * Opens the region's log on NATS if configured, or else the embedded log. On NATS, a server with a journal first waits
 * until the log is known not to have lost entries, or has been rebuilt.
 */
export const openRegion: OpenRegion = async (deps) => {
  const { config } = deps;
  if (config.nats === undefined) return await openEmbedded(deps);
  if (config.server.enabled) await makePrivateFolder(createFiles(), serverFolder(config.dataDir), deps.logger);
  // Imported lazily, so that a process without NATS does not load the NATS client.
  const { openJournaled, openTrusted } = await import("./open-nats-region.ts");
  return config.server.enabled && keepsJournal(config.server) ? await openJournaled(deps) : await openTrusted(deps);
};

/** Opens the local storage of a server that keeps snapshots but no journal. */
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
 * Opens a region, with a head start for an embedded log: the constructor begins to open that log, so that its thread
 * starts while the rest of the agent is set up. Only the first `open` uses that log; later calls reopen it.
 */
export class RegionOpener {
  /** Resolves once the embedded log's thread is launched, or never will be. Synchronous work delays the launch. */
  readonly launched: Promise<unknown> = Promise.resolve();
  #begun: Promise<EmbeddedLog> | undefined;

  constructor(config: ServerSettings, logger: Logger) {
    if (!config.server.enabled || config.nats !== undefined) return;
    const prepared = prepareLog(config, logger);
    this.#begun = prepared.then(openEmbeddedLog);
    // Avoids an unhandled rejection. The caller of `open` gets the error.
    this.#begun.catch(() => undefined);
    this.launched = prepared.catch(() => undefined);
  }

  readonly open: OpenRegion = (deps) => {
    const begun = this.#begun;
    this.#begun = undefined;
    return openRegion({ ...deps, begun });
  };

  /** Closes the embedded log that the constructor opened, unless `open` has taken it over. */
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
  log.timeSyncs(clock);
  const source: EntrySource = { kind: "chunks", chunks: (from, to) => log.recordChunks(from, to) };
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
