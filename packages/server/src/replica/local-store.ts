import {
  isOf,
  type Journal,
  type LogIdentity,
  openJournal,
  type Position,
  type RegionLog,
  readJournal,
  SnapshotFolder,
  type SnapshotMeta,
  sameLog,
} from "@steppe/log";
import {
  addSource,
  type Comparison,
  compareWithSources,
  LostEntries,
  lostCommands,
  recordsOf,
  type SelectedLog,
  type Verdict,
} from "@steppe/log-repair";
import type { Files, Logger } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { isExhaustion } from "@steppe/runtime/spawn";
import { apply, encodeSnapshot, State } from "@steppe/state";
import { aboutHeader, aboutOf, decodeSnapshotChunks } from "../compaction/snapshot-state.ts";
import {
  acceptsIncomplete,
  IncompleteSnapshotError,
  missingBeside,
  missingFrom,
  readCompleteSnapshot,
  readHead,
  readOldHead,
  readSnapshot,
} from "../upgrade/incomplete-snapshots.ts";

export interface LocalStoreOptions {
  readonly files: Files;
  /** The absolute path of the server's directory. */
  readonly folder: string;
  readonly region: string;
  readonly logger: Logger;
}

export interface DecodedSnapshot {
  readonly about: SnapshotMeta;
  readonly state: State;
}

/**
 * A server's data on its own disk: a snapshot, and a journal of the entries after it. Together they give the state as
 * of the last entry that the server applied.
 *
 * A snapshot that is to replace this data is first stored beside it, as the incoming snapshot: the log's snapshot while
 * it is downloaded, or the first snapshot of a log that this server creates.
 */
export class LocalStore {
  readonly journal: Journal;
  readonly snapshots: SnapshotFolder;
  readonly lostEntries: LostEntries;
  readonly #options: LocalStoreOptions;
  /** The current snapshot's metadata. Undefined if there is no snapshot: the journal then starts at the first entry. */
  #about: SnapshotMeta | undefined;
  readonly #incoming: SnapshotFolder;
  /** A snapshot's state that is already in memory. The next load takes it or drops it, so there are never two. */
  #decoded: DecodedSnapshot | undefined;

  constructor(
    options: LocalStoreOptions,
    journal: Journal,
    snapshots: SnapshotFolder,
    about: SnapshotMeta | undefined,
  ) {
    this.#options = options;
    this.journal = journal;
    this.snapshots = snapshots;
    this.lostEntries = new LostEntries(options.files, options.folder);
    this.#about = about;
    this.#incoming = new SnapshotFolder(options.files, `${options.folder}/snapshots`, options.logger, "incoming");
  }

  get about(): SnapshotMeta | undefined {
    return this.#about;
  }

  position(): Position {
    const { journal } = this;
    const about = this.#about;
    const behind = about === undefined || (journal.identity !== undefined && journal.last >= about.index);
    if (behind) return { identity: journal.identity, last: journal.last, mark: journal.lastMark };
    return { identity: about.log, last: about.index, mark: undefined };
  }

  /** Reads the snapshot and the journal entries after it. Resolves with an error message if either is damaged. */
  async findDamage(): Promise<string | undefined> {
    const { journal, snapshots } = this;
    const { identity: log, last: to } = journal;
    const from = (this.#about?.index ?? 0) + 1;
    try {
      if (from > 1) for await (const _ of snapshots.records(from - 1));
      if (log !== undefined) for await (const _ of readJournal(this.#options.files, journal.folder, { log, from, to }));
      return undefined;
    } catch (error) {
      if (isExhaustion(error)) throw error;
      return (error as Error).message;
    }
  }

  /** The state as of the snapshot, without the journal's later entries. */
  loadSnapshot(): Promise<State> {
    return this.#load(this.snapshots, this.#about);
  }

  /** Saves the next load from decoding that snapshot again. The caller must not use the state any more. */
  offer(decoded: DecodedSnapshot | undefined): void {
    this.#decoded = decoded;
  }

  async #load(folder: SnapshotFolder, about: SnapshotMeta | undefined): Promise<State> {
    const state = about && isSame(about, this.#decoded?.about) ? this.#decoded?.state : undefined;
    this.#decoded = undefined;
    if (about === undefined) return new State();
    return state ?? (await decodeSnapshotChunks(folder.records(about.index)));
  }

  /**
   * Stores the initial state of a log that this server is about to create, so that `follow` need not download it.
   * Resolves with undefined if that fails: the region's new log must not depend on this disk.
   */
  async saveIncoming(state: State, identity: LogIdentity): Promise<SnapshotMeta | undefined> {
    const about = aboutOf(state, this.#options.region, identity);
    try {
      await this.#incoming.keepOnly();
      await this.#incoming.save(about, encodeSnapshot(state));
      return about;
    } catch (err) {
      this.#options.logger.warn({ err }, "cannot store the new log's snapshot on this server");
      return undefined;
    }
  }

  /** Removes the incoming snapshot, if any. If that fails, the next start removes it. */
  async dropIncoming(): Promise<void> {
    await this.#incoming.keepOnly().catch(() => undefined);
  }

  /**
   * The initial state, at index `base`, of a new log that is built from this server's data to replace a damaged log.
   */
  async loadForRebuild(base: number): Promise<State> {
    const state = await this.loadAll();
    const { identity, last } = this.position();
    if (identity !== undefined)
      state.rebuildSources = await addSource(state.rebuildSources, identity, last, this.journal);
    state.continueAt(base);
    return state;
  }

  /** The state as of the last entry of the journal. */
  async loadAll(): Promise<State> {
    const missing = await this.#repair();
    if (missing !== undefined && !(await this.#isAccepted())) {
      throw new IncompleteSnapshotError(this.#about?.index ?? 0, missing);
    }
    const state = await this.loadSnapshot();
    while (state.index < this.journal.last) {
      for (const { index, payload } of await this.journal.read(state.index + 1))
        apply(state, index, Entry.decode(payload));
    }
    return state;
  }

  /**
   * Prepares this store to follow `log`. The local data is kept if the log continues from it, and is otherwise replaced
   * by the log's snapshot. Afterwards the journal expects the record after `position().last`. `isSynced` means that the
   * log is known to fsync each entry, so that entries can be gone only if a rebuild replaced the log.
   */
  async follow(log: RegionLog, { verdict }: SelectedLog, isSynced = false): Promise<void> {
    try {
      const first = await log.firstIndex();
      const { identity, last } = this.position();
      const goesOn = verdict.kind === "follow" && identity !== undefined && last + 1 >= first;
      if (!goesOn || (await this.#repair(log)) !== undefined) {
        await this.#startOver(
          log,
          first,
          async (state) => !goesOn && (await this.#accountForJournal(state, verdict, isSynced)),
        );
      } else if (this.journal.identity === undefined || this.journal.last < last) {
        await this.journal.restart(log.identity, last);
      }
    } finally {
      await this.dropIncoming();
    }
  }

  /** Replaces this server's data by the snapshot of `log`, whose oldest entry is `first`. */
  async #startOver(log: RegionLog, first: number, keepsJournal: (state: State) => Promise<boolean>): Promise<void> {
    const fits = (it: SnapshotMeta | undefined) =>
      it !== undefined && sameLog(it.log, log.identity) && it.index + 1 >= first;
    const own = fits(this.#decoded?.about) ? this.#decoded?.about : await this.#incoming.newest();
    const isOwn = fits(own);
    const about = isOwn ? own : await this.#download(log);
    const begins = about?.index ?? 0;
    if (begins + 1 < first) throw new Error(`the log begins at ${first}, and its newest snapshot ends at ${begins}`);
    const state = await this.#load(this.#incoming, about);
    const mayHaveOthers = await keepsJournal(state);
    if (about !== undefined) {
      await this.snapshots.takeFrom(this.#incoming, about.index);
      await this.adopted(about);
    }
    await this.journal.restart(log.identity, begins, mayHaveOthers);
    if (about === undefined) await this.#forgetSnapshots();
    this.offer(about && { about, state });
    const text = isOwn
      ? "starting from this server's copy of the log's snapshot"
      : "starting from the snapshot stored with the log";
    this.#options.logger.info({ index: begins, ...log.identity }, text);
  }

  #download(log: RegionLog): Promise<SnapshotMeta | undefined> {
    const { region, logger } = this.#options;
    return readCompleteSnapshot(
      log,
      () => this.#isAccepted(),
      logger,
      async ({ header, chunks }) => {
        const about = aboutHeader(header, region, log.identity);
        await this.#incoming.save(about, chunks);
        return about;
      },
    );
  }

  /**
   * Before `state`, loaded from the log's snapshot, replaces this server's data: records in `lostEntries` the journal
   * entries that the region's log no longer has. Resolves with true if the journal may contain such entries, and must
   * therefore be kept.
   */
  async #accountForJournal(state: State, verdict: Verdict, isSynced: boolean): Promise<boolean> {
    const { logger } = this.#options;
    const own = this.position();
    const { identity, last } = own;
    if (identity === undefined) return false;
    const found: Comparison =
      verdict.kind === "adopt"
        ? await compareWithSources(state.rebuildSources, { ...own, identity }, this.journal)
        : { kind: "too old" };
    if (found.kind === "kept") return false;
    const orphans = verdict.kind === "adopt" ? verdict.orphans : 0;
    const from = found.kind === "discarded" ? found.from : last - orphans + 1;
    if (from <= last) {
      const commands = await lostCommands(recordsOf(this.journal, from, last), state);
      const isLoss = commands.length > 0 || from < this.journal.first;
      if (isLoss) await this.lostEntries.record({ epoch: identity.epoch, from, to: last }, commands, logger);
      return isLoss;
    }
    if (found.kind === "no source") return true;
    if (isSynced || (await this.journal.markAt(last)) === undefined) return false;
    const text =
      "the log no longer reaches back to this server's last entry, and may have lost it; keeping the journal";
    logger.warn({ last }, text);
    return true;
  }

  /**
   * If the current snapshot lacks data that an old release dropped (`upgrade/incomplete-snapshots.ts`), falls back to
   * the previous snapshot, provided that it is complete and the journal continues from it. Resolves with a description
   * of the data that is still missing, if any.
   */
  async #repair(log?: RegionLog): Promise<string | undefined> {
    const index = this.#about?.index ?? 0;
    const missing = await this.#missingFrom(index, log);
    if (missing === undefined) return undefined;
    this.#options.logger.warn({ index, missing }, "this server's snapshot is incomplete");
    const before = this.journal.identity === undefined ? index : await this.#before(index);
    if (before === index || (await this.#missingFrom(before, log)) !== undefined) return missing;
    this.#about = before === 0 ? undefined : await this.snapshots.about(before);
    await this.snapshots.keepOnly(before);
    return undefined;
  }

  async #missingFrom(index: number, log: RegionLog | undefined): Promise<string | undefined> {
    const { journal, snapshots } = this;
    const own = index === 0 ? undefined : await readOldHead(snapshots.records(index));
    if (own === undefined) return undefined;
    const missing = await missingFrom(own, async (take) => {
      for (let next = journal.first; next <= journal.last; ) {
        const records = await journal.read(next);
        if (records.length === 0) return;
        take(records);
        next += records.length;
      }
    });
    if (missing !== undefined) return missing;
    const other = log && (await readSnapshot(log, ({ chunks }) => readHead(chunks)));
    return other && missingBeside(own.header, other.header);
  }

  #isAccepted(): Promise<boolean> {
    return acceptsIncomplete(this.#options.files, this.#options.folder);
  }

  /** Saves a snapshot of `state` from this process. For use before serving begins, while the state cannot change. */
  async saveSnapshot(state: State, identity: LogIdentity): Promise<SnapshotMeta> {
    const about = aboutOf(state, this.#options.region, identity);
    await this.snapshots.save(about, encodeSnapshot(state));
    await this.adopted(about);
    return about;
  }

  /**
   * Makes a newly saved snapshot the current one, and deletes older data. The previous snapshot and the journal after
   * it are kept, so that the event stream can still replay the changes between the two snapshots.
   */
  async adopted(about: SnapshotMeta): Promise<void> {
    this.#about = about;
    const { journal, snapshots } = this;
    const isOurs = journal.identity !== undefined && isOf(about, journal.identity);
    const before = isOurs ? await this.#before(about.index) : about.index;
    await snapshots.keepOnly(about.index, before);
    if (isOurs) await journal.dropThrough(before);
  }

  /**
   * The index of the snapshot before `index`, or 0 if there is none. Returns `index` itself if the journal no longer
   * has all the entries after that older snapshot.
   */
  async #before(index: number): Promise<number> {
    const older = (await this.snapshots.indexes()).filter((it) => it < index).at(-1) ?? 0;
    return older + 1 >= this.journal.first ? older : index;
  }

  /**
   * Loads the newest snapshot from which the journal can be replayed up to the entry at `index`; undefined if no
   * snapshot is old enough. The caller applies the journal's entries.
   */
  async loadBefore(index: number, decode = decodeSnapshotChunks): Promise<State | undefined> {
    const { journal, snapshots } = this;
    for (const at of (await snapshots.indexes()).reverse()) {
      if (at >= index || at + 1 < journal.first || journal.identity === undefined) continue;
      const release = snapshots.pin(at);
      try {
        if (!isOf(await snapshots.about(at), journal.identity)) continue;
        return await decode(snapshots.records(at));
      } finally {
        release();
      }
    }
    return journal.first === 1 && journal.identity?.base === 0 ? new State() : undefined;
  }

  /** The oldest index whose entry can be replayed from the snapshots and journal that this server still has. */
  async oldest(): Promise<number> {
    const { journal, snapshots } = this;
    if (journal.first === 1 && journal.identity?.base === 0) return 1;
    const kept = (await snapshots.indexes()).find((at) => at + 1 >= journal.first);
    return (kept ?? journal.last) + 1;
  }

  async #forgetSnapshots(): Promise<void> {
    this.#about = undefined;
    await this.snapshots.keepOnly(-1);
  }
}

function isSame(a: SnapshotMeta, b: SnapshotMeta | undefined): boolean {
  return a.index === b?.index && a.digest === b.digest && sameLog(a.log, b.log);
}

/** Opens the existing snapshot and journal. A journal that does not continue from the snapshot is moved aside. */
export async function openLocalStore(options: LocalStoreOptions): Promise<LocalStore> {
  const { files, folder, logger } = options;
  await files.makeFolder(`${folder}/snapshots`);
  const snapshots = new SnapshotFolder(files, `${folder}/snapshots`, logger);
  const about = await snapshots.newest();
  const journal = await openJournal({ files, folder: `${folder}/journal`, logger });
  const { identity, first, last } = journal;
  const joins =
    identity === undefined ||
    (about === undefined
      ? first === 1 && identity.base === 0
      : isOf(about, identity) && first <= about.index + 1 && last >= about.index);
  if (!joins) {
    logger.error(
      { first, last, snapshot: about?.index },
      "the journal does not continue from this server's snapshot; moving it aside",
    );
    await journal.discard();
  }
  return new LocalStore(options, journal, snapshots, about);
}
