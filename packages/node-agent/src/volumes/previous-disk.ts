// Migrates a sticky ephemeral disk from the previous allocation: `alloc/data`, and each task's `local`.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import type { RegionServices } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { checkSpawn } from "@steppe/runtime/spawn";
import { moveInto } from "../artifacts/place.ts";
import { EscapeError, pinInside } from "../inside-dir.ts";

export interface DiskPlace {
  /** The allocation's directory. */
  readonly root: string;
  readonly tasks: readonly string[];
}

export interface NewDisk extends DiskPlace {
  /** A directory on the same file system as `root`, to which no task can write. */
  readonly scratchDir: string;
}

export interface PreviousDisk {
  /** The previous allocation's ID. */
  readonly id: string;
  /** The previous allocation's directory. Undefined if it is on another node. */
  readonly root: string | undefined;
  /** The ID and token of the call that fetches the disk from another node. */
  readonly callId: string;
  readonly token: string;
}

/** On failure, resolves with a message for the user, and the allocation starts with an empty disk. */
export async function migrateDisk(
  previous: PreviousDisk,
  to: NewDisk,
  calls: RegionServices["clientCalls"],
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    if (previous.root === undefined) await fetchDisk(previous, to, calls, signal);
    else moveDisk(previous.root, to);
    return undefined;
  } catch (error) {
    return `Failed to migrate the ephemeral disk of allocation ${previous.id}: ${(error as Error).message}`;
  }
}

/** The directories to migrate. Skips any that a task replaced with a symlink, whose target is not the task's data. */
function keptFolders({ root, tasks }: DiskPlace): string[] {
  const isOwn = (folder: string): boolean => {
    try {
      using found = pinInside(root, join(root, folder));
      return found.info.isDirectory() && found.path === resolve(root, folder);
    } catch (error) {
      if (error instanceof EscapeError || ["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? ""))
        return false;
      throw error;
    }
  };
  return ["alloc/data", ...tasks.map((task) => `${task}/local`)].filter(isOwn);
}

/** Moves the data from a local directory: a terminal allocation's, or an unpacked snapshot. */
function moveDisk(from: string, to: DiskPlace): void {
  for (const folder of keptFolders({ root: from, tasks: to.tasks })) {
    using source = pinInside(from, join(from, folder));
    moveInto(source, to.root, join(to.root, folder));
  }
}

/** Streams the disk as an archive from tar(1), which preserves owners and links. */
export async function* packDisk(place: DiskPlace): AsyncGenerator<Uint8Array, void> {
  const folders = keptFolders(place);
  if (folders.length === 0) return;
  const tar = checkSpawn(
    spawn("tar", ["-C", place.root, "-cf", "-", "--", ...folders], { stdio: ["ignore", "pipe", "ignore"] }),
  );
  const ended = closeOf(tar);
  try {
    yield* tar.stdout;
    const [code] = await ended;
    if (code !== 0) throw new Error(`tar exited with code ${code}`);
  } finally {
    tar.kill("SIGKILL");
  }
}

/** Fetches the disk from another node, which responds once the previous allocation has stopped. */
async function fetchDisk(
  { id: AllocID, callId: CallID, token }: PreviousDisk,
  to: NewDisk,
  calls: RegionServices["clientCalls"],
  signal: AbortSignal,
): Promise<void> {
  const request = { CallID, AllocID, Method: "alloc.snapshot", Arguments: "{}" };
  const frames = calls.open(
    { ...request, Query: QueryOptions.create({ AuthToken: token }), NodeID: "", Local: false },
    { signal, timeoutMs: CONNECT_MS },
  );
  const scratch = mkdtempSync(join(to.scratchDir, "disk-"));
  using _ = { [Symbol.dispose]: () => rmSync(scratch, { recursive: true, force: true }) };
  const tar = checkSpawn(spawn("tar", ["-C", scratch, "-xpf", "-"], { stdio: ["pipe", "ignore", "ignore"] }));
  const ended = closeOf(tar);
  try {
    // tar stops reading at the end-of-archive marker, so later writes may fail. Its exit code decides the outcome.
    tar.stdin.on("error", () => undefined);
    for await (const { Data } of frames) {
      if (tar.stdin.writable && !tar.stdin.write(Data)) await Promise.race([once(tar.stdin, "drain"), ended]);
    }
    tar.stdin.end();
    const [code] = await ended;
    if (code !== 0) throw new Error(`tar exited with code ${code}`);
    moveDisk(scratch, to);
  } finally {
    tar.kill("SIGKILL");
  }
}

/** Rejects if tar cannot be started. The caller awaits it later, so the no-op handler avoids an unhandled rejection. */
function closeOf(tar: ChildProcess): Promise<unknown[]> {
  const closed = once(tar, "close");
  closed.catch(() => undefined);
  return closed;
}

const CONNECT_MS = 10_000;
