// Copies tasks' stdout and stderr straight from a node's disk, because a crashed node, which matters most, has no API.
import { appendFileSync, type Dirent, mkdirSync, writeFileSync } from "node:fs";
import { copyFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { streamDocker } from "../host/docker.ts";
import type { AllocDir } from "../process.ts";

/** A pattern for each segment of a log file's path below `alloc_dir`. */
const LAYOUT: readonly RegExp[] = [/^[\da-f-]{36}$/, /^alloc$/, /^logs$/, /\.std(out|err)\.\d+$/];

/** Copies each log file to `target/ALLOCATION/TASK.stdout.0.log`, by short allocation ID. Links are not followed. */
export async function saveTaskLogs({ path, container }: AllocDir, target: string): Promise<void> {
  await (container === undefined ? copyFromDisk(path, [], target) : copyFromContainer(`${container}:${path}`, target));
}

async function copyFromDisk(root: string, parents: readonly string[], target: string): Promise<void> {
  for (const entry of await readdir(join(root, ...parents), { withFileTypes: true }).catch(unlessGone)) {
    const names = [...parents, entry.name];
    if (entry.isDirectory() && LAYOUT[parents.length]?.test(entry.name)) await copyFromDisk(root, names, target);
    if (entry.isFile() && isLog(names)) await copyFile(join(root, ...names), prepare(target, names)).catch(unlessGone);
  }
}

/** Filters the tar stream of `docker cp`, so that the tasks' data and secrets never reach this machine's disk. */
async function copyFromContainer(source: string, target: string): Promise<void> {
  const { Parser } = await import("tar");
  const parser = new Parser({
    onReadEntry(entry) {
      const names = entry.path.split("/").slice(1);
      if (entry.type !== "File" || !isLog(names)) return entry.resume();
      const file = prepare(target, names);
      writeFileSync(file, "");
      return entry.on("data", (chunk) => appendFileSync(file, chunk));
    },
  });
  let message = "";
  const code = await streamDocker({}, ["cp", source, "-"], async ({ stdout, stderr }) => {
    const errors = text(stderr).catch(() => "");
    for await (const chunk of stdout) parser.write(chunk);
    message = await errors;
  });
  // A node that was wiped, or never ran a task, has no such directory.
  if (code !== 0 && !/could not find the file|no such container:path/i.test(message)) {
    throw new Error(`docker cp ${source}: ${message.trim()}`);
  }
}

function isLog(names: readonly string[]): boolean {
  return names.length === LAYOUT.length && names.every((name, n) => LAYOUT[n]?.test(name));
}

/** Creates the directory for a log file's copy, and returns the copy's path. */
function prepare(target: string, [allocation = "", , , file]: readonly string[]): string {
  const directory = join(target, allocation.slice(0, 8));
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return join(directory, `${file}.log`);
}

/** Ignores ENOENT, because a running agent may rotate logs or garbage-collect allocations during the copy. */
function unlessGone(error: NodeJS.ErrnoException): Dirent[] {
  if (error.code !== "ENOENT") throw error;
  return [];
}
