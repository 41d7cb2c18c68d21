import { pause } from "@steppe/concurrency";
import { isOf, type SnapshotMeta, serverFolder } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";
import { encodeSnapshot, type State } from "@steppe/state";
import { aboutHeader, aboutOf } from "../compaction/snapshot-state.ts";
import type { LocalDisk } from "../replica/open-region.ts";
import { catchUp } from "../replica/read.ts";
import type { Replica } from "../replica/replica.ts";
import type { ServerSettings } from "../settings.ts";
import { acceptsIncomplete, hasTableDigests, readCompleteSnapshot, readHead } from "../upgrade/incomplete-snapshots.ts";
import { LogTail, TAIL_ENTRIES } from "./log-tail.ts";
import { behind, isSnapshotDue, isUrgent, type SnapshotLimits } from "./snapshot-due.ts";

/** How long a requested snapshot waits for the replica to catch up with the log. */
const CATCH_UP_MS = 10_000;
/** How often the server checks whether a snapshot is due. */
const PERIOD_MS = 5000;

export interface SnapshotDeps {
  readonly config: ServerSettings;
  readonly replica: Pick<Replica, "state" | "log" | "applier" | "freshness" | "proposer">;
  /** If undefined, there is no local disk, and snapshots are encoded in memory and saved directly to the log. */
  readonly local: LocalDisk | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether this server is the leader, which also uploads its snapshots to the log and truncates the log. */
  leads(): boolean;
}

export interface SnapshotKeeper {
  /** How many attempts in a row have failed to make a snapshot that is due. */
  readonly failures: number;
  /** Makes snapshots when they are due, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
  /**
   * Takes a snapshot on request, and resolves with its index. The snapshot covers every entry now in the log or, if the
   * log is unreachable and `allowStale` is not false, this server's current state.
   */
  take(allowStale?: boolean): Promise<number>;
}

export function keepSnapshots(deps: SnapshotDeps): SnapshotKeeper {
  const { local, replica } = deps;
  const maker = local && new SnapshotMaker(deps, local);
  return new Keeper(deps, {
    newest: async () => maker?.newest() ?? { index: (await replica.log.firstIndex()) - 1, bytes: 0 },
    make: async (urgent, signal) => maker?.make(urgent, signal) ?? { index: await takeSnapshot(replica), bytes: 0 },
  });
}

interface Snapshot {
  readonly index: number;
  /** The size of the snapshot's file. */
  readonly bytes: number;
}

interface Making {
  /** The newest existing snapshot, with index 0 if there is none. */
  newest(): Promise<Snapshot>;
  make(urgent: boolean, signal: AbortSignal): Promise<Snapshot>;
}

/** Decides when to take snapshots, and runs at most one at a time. */
class Keeper implements SnapshotKeeper {
  failures = 0;
  readonly #deps: SnapshotDeps;
  readonly #making: Making;
  #last: Snapshot = { index: 0, bytes: 0 };
  /** The bytes of log entries applied since the last snapshot. */
  #bytes = 0;
  /** The value of `#bytes` at the last periodic check. */
  #bytesBefore = 0;
  #atMs: number;
  #under: Promise<number> | undefined;
  /** Cancels the snapshot in progress when the keeper stops. */
  readonly #stop = new AbortController();

  constructor(deps: SnapshotDeps, making: Making) {
    this.#deps = deps;
    this.#making = making;
    this.#atMs = deps.clock.monotonicMs();
    deps.replica.applier.onApplied(({ bytes }) => {
      this.#bytes += bytes;
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    signal.addEventListener("abort", () => this.#stop.abort(signal.reason), { once: true });
    let known = false;
    while (!signal.aborted) {
      await pause(clock, PERIOD_MS, signal);
      try {
        if (!known && !signal.aborted) this.#last = await this.#making.newest();
        known = true;
        if (!signal.aborted && this.#isDue()) await (this.#under ?? this.#begin(this.#isLate()));
        this.failures = 0;
      } catch (err) {
        this.failures += 1;
        if (!signal.aborted)
          logger.error({ err }, "cannot create a snapshot; the journal and the log are not compacted");
      }
    }
    await this.#under?.catch(() => undefined);
  }

  async take(allowStale = true): Promise<number> {
    const { replica, clock, logger } = this.#deps;
    try {
      await catchUp(replica, false, CATCH_UP_MS, clock);
    } catch (err) {
      if (!allowStale) throw err;
      logger.warn({ err }, "the log is unreachable; the snapshot contains this server's state, which may be stale");
    }
    const { index } = replica.state;
    // A snapshot in progress may be of a state before `index`. Any snapshot that starts later is new enough.
    while (this.#under !== undefined) {
      const made = await this.#under.catch(() => 0);
      if (made >= index) return made;
    }
    return await this.#begin(true);
  }

  #begin(urgent: boolean): Promise<number> {
    const under = this.#make(urgent).finally(() => {
      this.#under = undefined;
    });
    this.#under = under;
    return under;
  }

  async #make(urgent: boolean): Promise<number> {
    const { clock, logger } = this.#deps;
    const startedMs = clock.monotonicMs();
    const covered = this.#bytes;
    this.#last = await this.#making.make(urgent, this.#stop.signal);
    // Reset the counters only after success, so that a failed snapshot stays due.
    this.#bytes -= covered;
    this.#bytesBefore = 0;
    this.#atMs = startedMs;
    const { index, bytes } = this.#last;
    logger.info({ index, bytes, ms: Math.round(clock.monotonicMs() - startedMs) }, "saved snapshot");
    return index;
  }

  #isLate(): boolean {
    return isUrgent({ entries: this.#entries(), bytes: this.#bytes }, this.#limits());
  }

  /** The number of entries applied since the last snapshot. */
  #entries(): number {
    return this.#deps.replica.state.index - this.#last.index;
  }

  #isDue(): boolean {
    const { local, clock, leads } = this.#deps;
    if (local?.store === undefined && !leads()) return false;
    const entries = this.#entries();
    const ageMs = clock.monotonicMs() - this.#atMs;
    const since = { entries, bytes: this.#bytes, bytesOfPeriod: this.#bytes - this.#bytesBefore, ageMs };
    this.#bytesBefore = this.#bytes;
    return isSnapshotDue(since, this.#limits());
  }

  #limits(): SnapshotLimits {
    return behind(this.#last.bytes, this.#deps.config.server);
  }
}

/** Creates snapshots on the server's disk. A child process builds each snapshot from the previous one. */
class SnapshotMaker {
  readonly #deps: SnapshotDeps;
  readonly #local: LocalDisk;
  readonly #tail = new LogTail();
  #about: SnapshotMeta | undefined;
  #looked = false;

  constructor(deps: SnapshotDeps, local: LocalDisk) {
    this.#deps = deps;
    this.#local = local;
    deps.replica.applier.onApplied(({ index, bytes }) => this.#tail.add(index, bytes));
  }

  async newest(): Promise<Snapshot> {
    await this.#look();
    const { files, snapshots } = this.#local;
    const index = this.#about?.index ?? 0;
    return { index, bytes: (await files.size(snapshots.pathOf(index))) ?? 0 };
  }

  async #look(): Promise<void> {
    if (this.#looked) return;
    const { store, identity } = this.#local;
    const newest = store === undefined ? await this.#newestChecked() : store.about;
    this.#about = newest !== undefined && isOf(newest, identity) ? newest : undefined;
    // Without a journal on this disk, the entries for the next snapshot come from the region's log, which another
    // server may have truncated past the local snapshot. In that case, start from the log's snapshot.
    const index = this.#about?.index ?? 0;
    if (store === undefined && index + 1 < (await this.#deps.replica.log.firstIndex())) await this.#downloadFromLog();
    this.#looked = true;
  }

  /**
   * The newest local snapshot, unless its header lacks the hashes of the state's tables. Such a snapshot is from an old
   * release, which may have dropped root keys and encrypted variables. Nothing has checked for that, because a server
   * without a journal starts from the log's snapshot.
   */
  async #newestChecked(): Promise<SnapshotMeta | undefined> {
    const { snapshots } = this.#local;
    const about = await snapshots.newest();
    const head = about && (await readHead(snapshots.records(about.index)));
    return head !== undefined && hasTableDigests(head.header) ? about : undefined;
  }

  async make(urgent: boolean, signal: AbortSignal): Promise<Snapshot> {
    const { region } = this.#deps.config;
    const { folder, snapshots, store, identity, compact, source } = this.#local;
    const beforeTail = this.#tail.before;
    // The child process reads the entries from the journal, so they must be durable first.
    let about = await this.#onceDurable((state) => aboutOf(state, region, identity));
    await this.#look();
    const from = this.#about?.index;
    if (from !== about.index) {
      const goal = { index: about.index, digest: about.digest };
      // If the compaction fails, the next attempt must look for the newest snapshot again.
      this.#looked = false;
      try {
        await compact({ folder, region, log: identity, from, urgent, ...goal, source, signal });
      } catch (error) {
        const damage = signal.aborted ? undefined : await store?.findDamage();
        if (damage === undefined) throw error;
        about = await this.#saveFromMemory(damage);
      }
      this.#looked = true;
    }
    this.#about = about;
    await (store === undefined ? snapshots.keepOnly(about.index) : store.adopted(about));
    if (this.#deps.leads()) await this.#uploadToLog(about.index, beforeTail, urgent, signal);
    return await this.newest();
  }

  /** Calls `look` with the state at a moment when all applied entries are in the journal. */
  async #onceDurable<T>(look: (state: State) => T): Promise<T> {
    const { state, applier } = this.#deps.replica;
    while (applier.durableIndex < state.index) await applier.waitFor(state.index);
    return look(state);
  }

  /**
   * The fallback if the previous snapshot or the journal is damaged. Encoding the state in this process blocks the
   * server, but without a new snapshot the journal would grow to fill the disk.
   */
  async #saveFromMemory(damage: string): Promise<SnapshotMeta> {
    const { config, logger } = this.#deps;
    logger.error({ damage }, "this server's snapshot or journal is damaged; saving a snapshot from memory");
    const { about, records } = await this.#onceDurable((state) => ({
      about: aboutOf(state, config.region, this.#local.identity),
      records: [...encodeSnapshot(state)],
    }));
    await this.#local.snapshots.save(about, records);
    return about;
  }

  async #downloadFromLog(): Promise<void> {
    const { replica, config, logger } = this.#deps;
    const { files, identity, snapshots } = this.#local;
    const isAccepted = () => acceptsIncomplete(files, serverFolder(config.dataDir));
    await readCompleteSnapshot(replica.log, isAccepted, logger, async ({ header, chunks }) => {
      const about = aboutHeader(header, config.region, identity);
      await snapshots.save(about, chunks);
      this.#about = about;
    });
  }

  async #uploadToLog(index: number, beforeTail: number, urgent: boolean, signal: AbortSignal): Promise<void> {
    const { log } = this.#deps.replica;
    const { folder, snapshots, upload } = this.#local;
    await (upload?.({ folder, index, urgent, signal }) ?? log.saveSnapshot(index, () => snapshots.records(index)));
    const last = Math.max(index - TAIL_ENTRIES, beforeTail);
    if (last > 0) await log.truncate(last);
  }
}

/**
 * Encodes a snapshot synchronously, saves it to the log, and truncates older entries. For settings in which blocking
 * does not matter, such as the simulator.
 */
export async function takeSnapshot({ state, log }: Pick<Replica, "state" | "log">): Promise<number> {
  const { index } = state;
  await log.saveSnapshot(index, Buffer.concat([...encodeSnapshot(state)]));
  if (index > TAIL_ENTRIES) await log.truncate(index - TAIL_ENTRIES);
  return index;
}
