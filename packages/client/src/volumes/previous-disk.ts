// What an allocation with a sticky disk takes over of the one that it replaces: `alloc/data`, and `local` of each task.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import type { RegionServices } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { moveInto } from "../artifacts/place.ts";
import { EscapeError, pinInside } from "../inside-dir.ts";

export interface DiskPlace {
  /** The allocation's directory. */
  readonly root: string;
  readonly tasks: readonly string[];
}

export interface NewDisk extends DiskPlace {
  /** On the same file system, where no task can write. */
  readonly scratchDir: string;
}

export interface PreviousDisk {
  /** Of the allocation. */
  readonly id: string;
  /** Its directory; undefined: it is on another node. */
  readonly root: string | undefined;
  /** For the call to that node. */
  readonly callId: string;
  readonly token: string;
}

/** Resolves with why it could not be had, in words for the user: the allocation then starts with an empty one. */
export async function takeDisk(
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

/** Not those that a task replaced with a link: the files behind it are not the allocation's to move. */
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

/** From an allocation of the same node, which has ended. */
function moveDisk(from: string, to: DiskPlace): void {
  for (const folder of keptFolders({ root: from, tasks: to.tasks })) {
    using source = pinInside(from, join(from, folder));
    moveInto(source, to.root, join(to.root, folder));
  }
}

/** As tar(1) writes it, which knows owners, links and holes. */
export async function* packDisk(place: DiskPlace): AsyncGenerator<Uint8Array, void> {
  const folders = keptFolders(place);
  if (folders.length === 0) return;
  const tar = spawn("tar", ["-C", place.root, "-cf", "-", "--", ...folders], { stdio: ["ignore", "pipe", "ignore"] });
  const ended = closeOf(tar);
  try {
    yield* tar.stdout;
    const [code] = await ended;
    if (code !== 0) throw new Error(`tar exited with code ${code}`);
  } finally {
    tar.kill("SIGKILL");
  }
}

/** From an allocation of another node, which is asked for it and answers when the allocation has ended. */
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
  const tar = spawn("tar", ["-C", scratch, "-xpf", "-"], { stdio: ["pipe", "ignore", "ignore"] });
  const ended = closeOf(tar);
  try {
    // It reads no further than the archive's own end mark, and its exit code tells how it went.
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
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Rejects if tar cannot be started. That happens before anybody awaits it, which must not end the agent. */
function closeOf(tar: ChildProcess): Promise<unknown[]> {
  const closed = once(tar, "close");
  closed.catch(() => undefined);
  return closed;
}

const CONNECT_MS = 10_000;
