// What of the allocations outlives the agent: one SQLite file, in which a write takes microseconds. A loss of
// power ends the tasks themselves, and may take the latest writes, so only a checkpoint waits for the disk.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import type { Logger } from "@steppe/model";
import { type AllocDeploymentStatus, AssignedAllocation, type FailingChecks, Job, type TaskGroup } from "@steppe/proto";
import { readIfThere } from "../durable-files.ts";
import type { FenceSnapshot } from "./allocation-fence.ts";
import type { TaskSnapshot } from "./task-runner.ts";

export interface AllocationSnapshot {
  readonly assigned: AssignedAllocation;
  readonly tasks: Readonly<Record<string, TaskSnapshot>>;
  readonly deployment?: AllocDeploymentStatus;
  /** Wall time at which this node was given it, nanoseconds; older agents did not keep it. */
  readonly receivedNs?: number;
  readonly failingChecks?: FailingChecks | undefined;
  /** Of a singleton that was granted its lease. */
  readonly fence?: FenceSnapshot | undefined;
}

export interface StoredAllocation {
  readonly snapshot: AllocationSnapshot;
  readonly job: Job;
}

/** Of the node's whole state folder. 0 is the same, from before it had a number. */
const FORMAT = 1;

/** What the write-ahead log is cut back to after a checkpoint, which SQLite makes at about this size. */
const WAL_BYTES_MAX = 4 * 2 ** 20;

class NewerFormatError extends Error {}

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS snapshots (id TEXT PRIMARY KEY, snapshot TEXT NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS jobs (id TEXT PRIMARY KEY, job BLOB NOT NULL) STRICT;
`;

export class AllocationStore {
  readonly #db: DatabaseSync;
  readonly #writeJob: StatementSync;
  readonly #write: StatementSync;

  constructor(stateDir: string, logger: Logger) {
    mkdirSync(stateDir, { recursive: true, mode: 0o700 });
    const path = join(stateDir, "allocations.db");
    if (isLost(stateDir, path)) reportLoss(path, "is missing or empty", logger);
    // The folder is left as it is: it may be the operator's, with the allocations' directories below it.
    for (const suffix of ["", "-wal", "-shm", ".damaged"]) makePrivate(path + suffix, logger);
    this.#db = open(path, logger);
    writeFileSync(stampOf(path), "", { mode: 0o600 });
    this.#writeJob = this.#db.prepare("INSERT OR REPLACE INTO jobs (id, job) VALUES (?, ?)");
    this.#write = this.#db.prepare("INSERT OR REPLACE INTO snapshots (id, snapshot) VALUES (?, ?)");
    this.#takeOverFiles(join(stateDir, "allocations"), logger);
  }

  /** With the allocation's own group only: a job of a thousand groups would be written a thousand times. */
  writeJob(allocId: string, job: Job, group: TaskGroup): void {
    this.#writeJob.run(allocId, Job.encode({ ...job, TaskGroups: [group] }).finish());
  }

  write(snapshot: AllocationSnapshot): void {
    this.#write.run(snapshot.assigned.ID, JSON.stringify(snapshot));
  }

  remove(allocId: string): void {
    for (const table of ["snapshots", "jobs"]) this.#db.prepare(`DELETE FROM ${table} WHERE id = ?`).run(allocId);
  }

  /** What an earlier life of the agent wrote. An allocation that cannot be read is left out, and told of. */
  readAll(logger: Logger): StoredAllocation[] {
    const rows = this.#db.prepare("SELECT id, snapshot, job FROM snapshots LEFT JOIN jobs USING (id)").all();
    return rows.flatMap(({ id, snapshot, job }) => {
      try {
        if (job === null) throw new Error("its job is missing");
        return [stored(String(snapshot), job as Uint8Array)];
      } catch (error) {
        logger.error({ err: error, alloc: id }, "cannot restore an allocation: its saved state is unreadable");
        return [];
      }
    });
  }

  close(): void {
    this.#db.close();
  }

  /** Versions before 0.2 kept two files an allocation. */
  #takeOverFiles(dir: string, logger: Logger): void {
    if (!existsSync(dir)) return;
    for (const file of readdirSync(dir).filter((name) => /^[0-9a-f-]{36}\.json$/.test(name))) {
      const id = file.slice(0, -".json".length);
      const job = readIfThere(join(dir, `${id}.job`));
      const snapshot = readIfThere(join(dir, file));
      if (job === undefined || snapshot === undefined) {
        logger.error({ alloc: id }, "cannot restore an allocation: its saved job is missing");
        continue;
      }
      this.#writeJob.run(id, Buffer.from(job, "base64"));
      this.#write.run(id, snapshot);
      for (const name of [file, `${id}.job`]) rmSync(join(dir, name));
    }
    if (readdirSync(dir).length === 0) rmdirSync(dir);
  }
}

function stored(text: string, job: Uint8Array): StoredAllocation {
  const snapshot = JSON.parse(text) as AllocationSnapshot;
  const assigned = AssignedAllocation.create(snapshot.assigned);
  return { snapshot: { ...snapshot, assigned }, job: Job.decode(job) };
}

/** A node gets its ID after its database, or after the folder that earlier versions had in its place. */
function isLost(stateDir: string, path: string): boolean {
  if (!existsSync(join(stateDir, "client-id")) || existsSync(join(stateDir, "allocations"))) return false;
  // SQLite takes a file of one byte for an empty one.
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) <= 1;
}

/** An empty file, as old as the agent's last start. */
function stampOf(path: string): string {
  return `${path}.started`;
}

/** Throws unless the machine has restarted since the agent last did: tasks that still run would be started twice. */
function reportLoss(path: string, what: string, logger: Logger, cause?: unknown): void {
  const startedMs = statSync(stampOf(path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (startedMs > Date.now() - uptime() * 1000) {
    const remedy = `restore the file, reboot the machine, or stop the tasks and delete ${stampOf(path)}`;
    throw new Error(`${path} ${what}, and its tasks may still be running: ${remedy}`, { cause });
  }
  logger.error({ err: cause, path }, `the allocation state database ${what}; starting with an empty one`);
}

/** Jobs have secrets in their environments and templates. */
function makePrivate(path: string, logger: Logger): void {
  try {
    if (existsSync(path)) chmodSync(path, 0o600);
  } catch (err) {
    logger.warn(
      { err, path },
      "cannot restrict the file's permissions, so other users may be able to read this node's jobs; make the agent's user its owner",
    );
  }
}

/** After a reboot, a damaged file is put aside: no task that it tells of runs any more. */
function open(path: string, logger: Logger): DatabaseSync {
  try {
    return openSound(path);
  } catch (error) {
    if (error instanceof NewerFormatError || !existsSync(path)) throw error;
    reportLoss(path, `is damaged (${(error as Error).message})`, logger, error);
    renameSync(path, `${path}.damaged`);
    for (const suffix of ["-wal", "-shm"]) rmSync(path + suffix, { force: true });
    return openSound(path);
  }
}

function openSound(path: string): DatabaseSync {
  if (!existsSync(path)) writeFileSync(path, "", { flag: "a", mode: 0o600 });
  const db = new DatabaseSync(path);
  try {
    const format = Number(db.prepare("PRAGMA user_version").get()?.user_version);
    if (format > FORMAT) {
      throw new NewerFormatError(
        `${path} has format ${format}; this version reads format ${FORMAT}. Run the version that wrote it, or a later one`,
      );
    }
    // Only a new file takes `auto_vacuum`. An older one reuses the pages of removed allocations, and never shrinks.
    db.exec(`PRAGMA auto_vacuum=FULL; PRAGMA journal_size_limit=${WAL_BYTES_MAX}`);
    db.exec(`PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; PRAGMA user_version=${FORMAT}; ${SCHEMA}`);
    const [check] = db.prepare("PRAGMA quick_check(1)").all();
    if (check?.quick_check !== "ok") throw new Error(String(check?.quick_check));
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}
