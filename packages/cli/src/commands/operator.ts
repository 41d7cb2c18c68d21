import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import type { KeyringStatus, RootKeyMeta } from "@steppe/proto";
import { askForRebuild, inspectLog, inspectSnapshot } from "@steppe/server";
import { AGENT_OPTIONS, readApiCommand } from "../api/connection.ts";
import { type CommandLine, readFlags, UsageError } from "../command-line.ts";

export const usage = `Usage: steppe operator snapshot save [-stale] [options] [FILE]
       steppe operator snapshot restore [options] FILE
       steppe operator snapshot inspect FILE
       steppe operator keyring status [options]
       steppe operator keyring reset [options]
       steppe operator log status -data-dir PATH
       steppe operator log rebuild -data-dir PATH

  snapshot save        Writes the state of a region into FILE, which appears only when it is whole.
                       Unless named, it is steppe-state-DATE-TIME.snap. -stale: from any server.
  snapshot restore     Replaces the region's state by the one in FILE, under a larger index than any
                       before. What was written since the snapshot is gone.
  snapshot inspect     Tells what is in FILE, and whether it is whole.

  keyring status       Tells whether variables can be written, and lists those that cannot be read.
                       Exits with 1 when something is wrong.
  keyring reset        Begins a new keyring when the wrapping key is lost. Deletes nothing: old
                       variables can be read again if that key is found.

  log status           Tells which log the server of this data directory follows, or why it follows
                       none, and how far its journal goes. On the server's machine.
  log rebuild          Asks the server of this data directory, which must be running and wait, to
                       rebuild the region's log from what it holds. Entries that only other servers
                       hold are then lost: choose the one whose journal goes furthest.
  -data-dir PATH       The data_dir of the server.
${AGENT_OPTIONS}`;

export async function run([noun, verb, ...args]: CommandLine): Promise<number> {
  switch (`${noun} ${verb}`) {
    case "snapshot save":
      return await save(args);
    case "snapshot restore":
      return await restore(args);
    case "snapshot inspect":
      return await inspect(args);
    case "keyring status":
      return await keyringStatus(args);
    case "keyring reset":
      return await resetKeyring(args);
    case "log status":
      return await status(dataDirOf(args));
    case "log rebuild":
      await askForRebuild(dataDirOf(args));
      process.stdout.write("asked; the server's log tells what comes of it\n");
      return 0;
    default:
      throw new UsageError(
        'say "snapshot save", "snapshot restore", "snapshot inspect", "keyring status", "keyring reset", "log status" or "log rebuild"',
      );
  }
}

const SNAPSHOT = "/v1/operator/snapshot";

async function save(args: CommandLine): Promise<number> {
  const { api, flags, names } = readApiCommand(args, { stale: "switch" });
  const now = new Date()
    .toISOString()
    .replace(/[-:]|\..*/g, "")
    .replace("T", "-");
  const [file = `steppe-state-${now}.snap`] = names;
  // A file that is there already is the user's, and would keep its mode.
  const temporary = `${file}.${randomUUID().slice(0, 8)}.new`;
  try {
    await pipeline(
      await api.stream(SNAPSHOT, { stale: flags.stale || undefined }),
      createWriteStream(temporary, { flags: "wx", mode: 0o600, flush: true }),
    );
    const { about, bytes } = await inspectSnapshot(temporary);
    await rename(temporary, file);
    process.stdout.write(`saved region ${about.region} at index ${about.index}, ${bytes} bytes, to ${file}\n`);
    return 0;
  } finally {
    await rm(temporary, { force: true });
  }
}

async function restore(args: CommandLine): Promise<number> {
  const { api, names } = readApiCommand(args, {});
  const [file] = names;
  if (file === undefined) throw new UsageError("FILE is needed");
  await inspectSnapshot(file);
  const { Index, Warnings } = await api.upload<{ Index: number; Warnings?: string }>(SNAPSHOT, createReadStream(file));
  process.stdout.write(`restored ${file}; the region goes on at index ${Index}\n`);
  if (Warnings !== undefined) process.stderr.write(`Warning: ${Warnings}\n`);
  return 0;
}

async function inspect([file]: CommandLine): Promise<number> {
  if (file === undefined) throw new UsageError("FILE is needed");
  const { about, bytes, counts } = await inspectSnapshot(file);
  const rows: [string, string | number][] = [
    ["region", about.region],
    ["index", about.index],
    ["time", new Date(about.time / 1e6).toISOString()],
    ["log epoch", about.log.epoch],
    ["digest", about.digest],
    ["written by", `steppe ${about.version}`],
    ["bytes", bytes],
    ...Object.entries(counts),
  ];
  print(rows);
  return 0;
}

const KEYRING = "/v1/operator/keyring";

async function keyringStatus(args: CommandLine): Promise<number> {
  const { api } = readApiCommand(args, {});
  const { Problem, UnreadableVariables } = await api.get<KeyringStatus>(`${KEYRING}/status`);
  process.stdout.write(`${Problem || "all variables can be read and written"}\n`);
  const rows = UnreadableVariables.map(({ Namespace, Path }) => [Namespace, Path] as const);
  if (rows.length > 0) print([["Namespace", "Path"], ...rows]);
  return Problem === "" ? 0 : 1;
}

async function resetKeyring(args: CommandLine): Promise<number> {
  const { api } = readApiCommand(args, {});
  const { Key } = await api.put<{ Key: RootKeyMeta }>(`${KEYRING}/reset`);
  process.stdout.write(`began a new keyring with root key ${Key.KeyID}; back up its wrapping key\n`);
  process.stdout.write("`steppe operator keyring status` lists the variables to overwrite or delete\n");
  return 0;
}

function dataDirOf(args: CommandLine): string {
  const { "data-dir": dataDir } = readFlags(args, { "data-dir": "text" });
  if (dataDir === undefined) throw new UsageError("-data-dir is needed");
  return dataDir;
}

async function status(dataDir: string): Promise<number> {
  const { status, time, identity, first, last } = await inspectLog(dataDir);
  print([
    ["status", status ?? "unknown"],
    ["as of", time === 0 ? "never" : new Date(time / 1e6).toISOString()],
    ["log epoch", identity === undefined ? "none" : identity.epoch],
    ["log id", identity?.id || "-"],
    ["log base", identity?.base ?? 0],
    ["journal from", first],
    ["journal to", last],
  ]);
  return 0;
}

function print(rows: readonly (readonly [string, string | number])[]): void {
  const width = rows.reduce((widest, [name]) => Math.max(widest, name.length), 0);
  for (const [name, value] of rows) process.stdout.write(`${name.padEnd(width)}  ${value}\n`);
}
