// Stores allocation state across agent restarts, in one SQLite file. A write takes microseconds, because only
// checkpoints sync to disk. A power loss may drop the latest writes, but it also ends the tasks that they describe.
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
import {
  type AllocDeploymentStatus,
  AssignedAllocation,
  type FailingChecks,
  Job,
  type TaskEvent,
  type TaskGroup,
} from "@steppe/proto";
import { BOOT_ID } from "@steppe/runtime/process-stat";
import type { FenceSnapshot } from "../fence/allocation-fence.ts";
import { readIfThere } from "../read-if-there.ts";
import type { TaskSnapshot } from "../task/runner.ts";

export interface AllocationSnapshot {
  readonly assigned: AssignedAllocation;
  readonly tasks: Readonly<Record<string, TaskSnapshot>>;
  readonly deployment?: AllocDeploymentStatus;
  /** Node time at which this node received the allocation. Absent in snapshots of earlier releases. */
  readonly receivedNs?: number;
  readonly failingChecks?: FailingChecks | undefined;
  /** Present once a singleton's allocation has been granted its lease. */
  readonly fence?: FenceSnapshot | undefined;
  /** Absent in snapshots of earlier releases, where only the desired status shows a stop. */
  readonly stop?: StoredStop | undefined;
  /** Node time at which the allocation began to stop, on request or because a task ended. */
  readonly stoppingSinceNs?: number | undefined;
  readonly isRunLimitExceeded?: boolean;
  readonly isWantedAgain?: boolean;
  readonly isUnseen?: boolean;
}

/** The last stop request that took effect, whether it came from the servers or from the node itself. */
export interface StoredStop {
  readonly kind: "stop" | "kill-now";
  readonly reason?: TaskEvent | undefined;
  readonly skipsPoststop?: boolean;
}

export interface StoredAllocation {
  readonly snapshot: AllocationSnapshot;
  readonly job: Job;
}

/** The format version of the node's whole state directory. Version 0 is the same format, before it was numbered. */
const FORMAT = 1;

/** The write-ahead log is truncated to this size after a checkpoint. SQLite checkpoints at about the same size. */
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
    // Restrict only the files: the directory may be the operator's, and may contain the allocation directories.
    for (const suffix of ["", "-wal", "-shm", ".damaged"]) makePrivate(path + suffix, logger);
    this.#db = open(path, logger);
    writeFileSync(stampOf(path), BOOT_ID, { mode: 0o600 });
    this.#writeJob = this.#db.prepare("INSERT OR REPLACE INTO jobs (id, job) VALUES (?, ?)");
    this.#write = this.#db.prepare("INSERT OR REPLACE INTO snapshots (id, snapshot) VALUES (?, ?)");
    this.#migrateFiles(join(stateDir, "allocations"), logger);
  }

  /**
   * Stores the job with only the allocation's group. Otherwise each allocation would store all groups of a large job.
   */
  writeJob(allocId: string, job: Job, group: TaskGroup): void {
    this.#writeJob.run(allocId, Job.encode({ ...job, TaskGroups: [group] }).finish());
  }

  write(snapshot: AllocationSnapshot): void {
    this.#write.run(snapshot.assigned.ID, JSON.stringify(snapshot));
  }

  remove(allocId: string): void {
    for (const table of ["snapshots", "jobs"]) this.#db.prepare(`DELETE FROM ${table} WHERE id = ?`).run(allocId);
  }

  /** Reads the allocations that a previous agent process stored. Unreadable ones are logged and skipped. */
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

  /** Migrates the state of releases before 0.2, which kept two files per allocation. */
  #migrateFiles(dir: string, logger: Logger): void {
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

/**
 * Whether the database once existed and is now missing or empty. The node ID is the evidence: it is written after the
 * database, or after the `allocations` directory of earlier releases. The loss of its write-ahead log is not detected.
 */
function isLost(stateDir: string, path: string): boolean {
  if (!existsSync(join(stateDir, "client-id")) || existsSync(join(stateDir, "allocations"))) return false;
  // SQLite treats a one-byte file as empty.
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) <= 1;
}

/** The path of a file with the boot ID at the agent's last start. */
function stampOf(path: string): string {
  return `${path}.started`;
}

/**
 * Logs the loss of the database. Throws instead if the machine has not rebooted since the agent's last start, because
 * tasks that are still running would be started twice.
 */
function reportLoss(path: string, what: string, logger: Logger, cause?: unknown): void {
  if (isOfThisBoot(stampOf(path))) {
    const remedy = `restore the file, reboot the machine, or stop the tasks and delete ${stampOf(path)}`;
    throw new Error(`${path} ${what}, and its tasks may still be running: ${remedy}`, { cause });
  }
  logger.error({ err: cause, path }, `the allocation state database ${what}; starting with an empty one`);
}

/** The stamp is empty if 0.5.0 wrote it, or the system has no boot ID. Only the wall clock can tell then. */
function isOfThisBoot(stamp: string): boolean {
  const bootId = readIfThere(stamp);
  return bootId === "" ? statSync(stamp).mtimeMs > Date.now() - uptime() * 1000 : bootId === BOOT_ID;
}

/** Restricts a file to its owner, because stored jobs have secrets in their environments and templates. */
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

/** Opens the database. A damaged file is set aside only after a reboot, when none of its tasks can still be running. */
function open(path: string, logger: Logger): DatabaseSync {
  try {
    return openChecked(path);
  } catch (error) {
    if (error instanceof NewerFormatError || !existsSync(path)) throw error;
    reportLoss(path, `is damaged (${(error as Error).message})`, logger, error);
    renameSync(path, `${path}.damaged`);
    for (const suffix of ["-wal", "-shm"]) rmSync(path + suffix, { force: true });
    return openChecked(path);
  }
}

function openChecked(path: string): DatabaseSync {
  if (!existsSync(path)) writeFileSync(path, "", { flag: "a", mode: 0o600 });
  const db = new DatabaseSync(path);
  try {
    const format = Number(db.prepare("PRAGMA user_version").get()?.user_version);
    if (format > FORMAT) {
      throw new NewerFormatError(
        `${path} has format ${format}; this version reads format ${FORMAT}. Run the version that wrote it, or a later one`,
      );
    }
    // `auto_vacuum` applies only to a new file. An older file reuses freed pages, but never shrinks.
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
