// The user may choose a cluster's directory, so a manifest lists what Steppe created in it. Nothing else is removed.
import { existsSync, mkdirSync, readdirSync, realpathSync, rmdirSync, rmSync, statSync } from "node:fs";
import { uptime } from "node:os";
import { dirname, join } from "node:path";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { readJson } from "../host/files.ts";
import { identify, isRunning } from "../host/identity.ts";
import { sendSignal } from "../host/process-table.ts";
import { legacyEntries } from "./legacy.ts";

export const MANIFEST = ".steppe-cluster";
/** This file exists from the moment a cluster started by `steppe cluster up` is ready until the cluster is erased. */
export const STATE_FILE = "state.json";
/** The format version of the manifest, and of the files in the directory that have no version of their own. */
const VERSION = 1;
const LOCK = `${MANIFEST}.lock`;
/** Claiming a directory takes only a few system calls, so a lock this old was left by a process that died. */
const LOCK_STALE_MS = 10_000;

export class FolderInUse extends Error {}

export interface Manifest {
  /** Whether Steppe created the directory itself. */
  readonly created: boolean;
  /** Paths relative to the directory. */
  readonly entries: readonly string[];
  /** PID of the process that uses the directory. */
  readonly owner?: number;
  /** The owner's start time, which guards against PID reuse. */
  readonly ownerStart?: string;
  /** The owner is a daemon or a `steppe cluster` command, not a test. */
  readonly isHeld?: boolean;
  /** The owner only prepared the directory, for its child process to take over. */
  readonly forChild?: boolean;
}

/** Undefined if the directory is not a cluster directory. */
export function readManifest(folder: string): Manifest | undefined {
  const stored = readJson<Manifest & { version: number }>(join(folder, MANIFEST));
  if ((stored?.version ?? VERSION) !== VERSION) {
    throw new Error(
      `${folder} has format version ${stored?.version}, but this release of Steppe reads version ${VERSION}: use the release that wrote it`,
    );
  }
  if (Array.isArray(stored?.entries)) return stored as Manifest;
  const entries = legacyEntries(folder);
  return entries && { created: true, entries };
}

export function hasManifest(folder: string): boolean {
  return existsSync(join(folder, MANIFEST));
}

/** Whether the cluster runs in the background, and so must outlive the process that started it. */
export function isDaemonized(folder: string): boolean {
  return readManifest(folder)?.isHeld === true;
}

export function isInUse(folder: string, { owner, ownerStart }: Manifest): boolean {
  if (owner !== undefined && ownerStart !== undefined) return isRunning({ pid: owner, start: ownerStart });
  // After a reboot, the recorded PID may belong to another process.
  const isSinceBoot = (): boolean => statSync(join(folder, MANIFEST)).mtimeMs > Date.now() - uptime() * 1000;
  return owner !== undefined && sendSignal(owner, 0) && isSinceBoot();
}

/** Claims a directory for this process. Throws unless it is new, empty, or left by a cluster that has ended. */
export function claimFolder(folder: string, { forChild = false, isNew = false } = {}): void {
  const created = mkdirSync(folder, { recursive: true }) !== undefined || isNew;
  withLock(folder, () => {
    const found = readManifest(folder);
    if (found === undefined && readdirSync(folder).some((name) => name !== LOCK)) {
      throw new Error(`${folder} is not empty and is not a cluster directory: choose a new or empty directory`);
    }
    const isHandedOver = found?.forChild === true && found.owner === process.ppid;
    if (found !== undefined && isInUse(folder, found) && !isHandedOver) {
      throw new FolderInUse(
        `${folder} is in use by the cluster of process ${found.owner}: stop that cluster, or choose another directory`,
      );
    }
    const isHeld = forChild || isHandedOver;
    if (found?.entries.includes(STATE_FILE) && !isHeld) {
      throw new Error(
        `${folder} contains a stopped cluster: delete it with \`steppe cluster down\`, or choose another directory`,
      );
    }
    const { pid: owner, start: ownerStart } = identify(process.pid);
    writeManifest(folder, { created, entries: [], ...found, owner, ownerStart, isHeld, forChild });
  });
}

/** Releases this process's claim on the directory, and keeps the data. */
export function leaveFolder(folder: string): void {
  const manifest = readManifest(folder);
  if (manifest?.owner === process.pid) writeManifest(folder, { created: manifest.created, entries: manifest.entries });
}

function withLock(folder: string, action: () => void): void {
  const lock = join(folder, LOCK);
  while (!tryLock(lock)) {
    const takenMs = statSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
    if (Math.abs(Date.now() - takenMs) > LOCK_STALE_MS) removeIfEmpty(lock);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  }
  try {
    action();
  } finally {
    removeIfEmpty(lock);
  }
}

function tryLock(lock: string): boolean {
  try {
    mkdirSync(lock);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

/**
 * Adds a file or directory to the manifest before it is created, and returns its path. Throws when someone else's file
 * is in the way.
 */
export function reserveEntry(folder: string, entry: string): string {
  const path = join(folder, entry);
  const manifest = readManifest(folder);
  if (manifest === undefined) throw new Error(`${folder} is no longer a cluster directory`);
  if (!isInside(folder, entry)) throw new Error(`${JSON.stringify(entry)} is not a path inside ${folder}`);
  if (manifest.entries.includes(entry)) return path;
  if (existsSync(path)) throw new Error(`${path} was not created by Steppe: move it, or choose another directory`);
  writeManifest(folder, { ...manifest, entries: [...manifest.entries, entry] });
  return path;
}

/** Removes the data of an earlier cluster from a claimed directory. */
export function resetFolder(folder: string): void {
  const manifest = readManifest(folder);
  if (manifest !== undefined) writeManifest(folder, { ...manifest, entries: removeEntries(folder, manifest) });
}

/** Deletes everything that Steppe created, and releases the directory. */
export function releaseFolder(folder: string, manifest: Manifest | undefined = readManifest(folder)): void {
  if (manifest === undefined || !existsSync(folder)) return;
  const entries = removeEntries(folder, manifest);
  if (entries.length > 0) {
    writeManifest(folder, { created: manifest.created, entries });
    return;
  }
  rmSync(join(folder, MANIFEST), { force: true });
  if (manifest.created) removeIfEmpty(folder);
}

/**
 * Deletes the paths that the manifest lists, and returns any that remain because they contain a mount or another user's
 * files.
 */
function removeEntries(folder: string, { entries }: Manifest): string[] {
  const inside = entries.filter((entry) => isInside(folder, entry));
  for (const entry of inside) {
    try {
      removeTreeSync(join(folder, entry));
    } catch (error) {
      // Files that a container wrote as root must not block every later cluster.
      if (!["EACCES", "EPERM", "ENOTEMPTY"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
    if (dirname(entry) !== ".") removeIfEmpty(join(folder, dirname(entry)));
  }
  return inside.filter((entry) => existsSync(join(folder, entry)));
}

/** Whether `entry` stays inside the directory: its path has no `..`, and no parent is a symbolic link. */
function isInside(folder: string, entry: string): boolean {
  if (entry.split("/").some((name) => ["", ".", ".."].includes(name))) return false;
  const parent = join(realpathSync(folder), dirname(entry));
  return !existsSync(parent) || realpathSync(parent) === parent;
}

function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // The directory is not empty, or is a symbolic link or a mount point.
  }
}

function writeManifest(folder: string, manifest: Manifest): void {
  writeAtomic(join(folder, MANIFEST), JSON.stringify({ version: VERSION, ...manifest }), { mode: 0o666 });
}
