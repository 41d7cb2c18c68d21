import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LogFile } from "../schema/result.ts";
import { addFile, isTaken, LOGS } from "./folder.ts";
import { redact, redactBytes, type Secrets } from "./redact.ts";

/** Fills an empty directory with log files, in any layout. */
export type SaveLogs = (directory: string) => Promise<unknown>;

const NAME_LENGTH_MAX = 120;

/** Logs pass through a private directory, so that a token is never in the report folder, not even briefly. */
export async function addLogs(
  folder: string,
  saveLogs: SaveLogs,
  secrets: Secrets,
): Promise<{ logs: LogFile[]; notes: string[] }> {
  const logs: LogFile[] = [];
  const notes: string[] = [];
  // A missing log must not cost the user the verdict.
  const note = (error: Error) => notes.push(`Not all logs could be saved: ${error.message}`);
  const staging = await mkdtemp(join(tmpdir(), "steppe-logs-"));
  const add = async (file: string) => {
    const name = redact(file.replace(/\.log$/, ""), secrets);
    const path = freePath(folder, name);
    await addFile(folder, path, redactBytes(await readFile(join(staging, file)), secrets));
    logs.push({ name, path });
  };
  try {
    await saveLogs(staging).catch(note);
    for (const file of (await filesUnder(staging)).sort()) await add(file).catch(note);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
  return { logs, notes };
}

async function filesUnder(root: string, prefix = ""): Promise<string[]> {
  const files: string[] = [];
  for (const entry of await readdir(join(root, prefix), { withFileTypes: true })) {
    if (entry.isFile()) files.push(prefix + entry.name);
    if (entry.isDirectory()) files.push(...(await filesUnder(root, `${prefix}${entry.name}/`)));
  }
  return files;
}

/** Users name tasks, and CI systems reject artifacts with characters such as `:` or `"` in their names. */
function freePath(folder: string, name: string): string {
  const segments = name.split("/").map((it) => it.slice(-NAME_LENGTH_MAX).replace(/^[.-]|[^\w.-]/gu, "_"));
  for (let n = 1; ; n++) {
    const path = `${LOGS}/${segments.join("/")}${n === 1 ? "" : `-${n}`}.log`;
    if (!isTaken(folder, path)) return path;
  }
}
