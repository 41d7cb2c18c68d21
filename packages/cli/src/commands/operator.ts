import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { askForRebuild, inspectLog, inspectSnapshot } from "@steppe/server";
import { apiCommand } from "../api/connection.ts";
import { command, commandGroup } from "../command.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";

const save = apiCommand({
  usage: "operator snapshot save [-stale] [options] [FILE]",
  description: `Writes the state of a region into FILE, which appears only when it is whole.
    Unless named, it is steppe-state-DATE-TIME.snap.`,
  flags: {},
  async run({ api, names }) {
    const now = new Date()
      .toISOString()
      .replace(/[-:]|\..*/g, "")
      .replace("T", "-");
    const [file = `steppe-state-${now}.snap`] = names;
    // A file that is there already is the user's, and would keep its mode.
    const temporary = `${file}.${randomUUID().slice(0, 8)}.new`;
    try {
      await pipeline(
        await api.stream("GET /v1/operator/snapshot"),
        createWriteStream(temporary, { flags: "wx", mode: 0o600, flush: true }),
      );
      const { about, bytes } = await inspectSnapshot(temporary);
      await rename(temporary, file);
      process.stdout.write(`saved region ${about.region} at index ${about.index}, ${bytes} bytes, to ${file}\n`);
      return 0;
    } finally {
      await rm(temporary, { force: true });
    }
  },
});

const restore = apiCommand({
  usage: "operator snapshot restore [options] FILE",
  description: `Replaces the region's state by the one in FILE, under a larger index than any
    before. What was written since the snapshot is gone.`,
  flags: {},
  async run({ api, names: [file] }) {
    if (file === undefined) throw new UsageError("FILE is needed");
    await inspectSnapshot(file);
    const { Index, Warnings } = await api.call("PUT /v1/operator/snapshot", { upload: createReadStream(file) });
    process.stdout.write(`restored ${file}; the region goes on at index ${Index}\n`);
    if (Warnings !== undefined) process.stderr.write(`Warning: ${Warnings}\n`);
    return 0;
  },
});

const inspect = command({
  usage: "operator snapshot inspect FILE",
  description: "Tells what is in FILE, and whether it is whole.",
  flags: {},
  keepUnknown: true,
  async run({ names: [file] }) {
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
  },
});

const keyringStatus = apiCommand({
  usage: "operator keyring status [options]",
  description: `Tells whether variables can be written, and lists those that cannot be read.
    Exits with 1 when something is wrong.`,
  flags: {},
  async run({ api }) {
    const { Problem, UnreadableVariables } = await api.call("GET /v1/operator/keyring/status");
    process.stdout.write(`${Problem || "all variables can be read and written"}\n`);
    const rows = (UnreadableVariables ?? []).map(({ Namespace, Path }) => [Namespace, Path] as const);
    if (rows.length > 0) print([["Namespace", "Path"], ...rows]);
    return Problem === "" ? 0 : 1;
  },
});

const resetKeyring = apiCommand({
  usage: "operator keyring reset [options]",
  description: `Begins a new keyring when the wrapping key is lost. Deletes nothing: old
    variables can be read again if that key is found.`,
  flags: {},
  async run({ api }) {
    const { Key } = await api.call("PUT /v1/operator/keyring/reset");
    process.stdout.write(`began a new keyring with root key ${Key.KeyID}; back up its wrapping key\n`);
    process.stdout.write("`steppe operator keyring status` lists the variables to overwrite or delete\n");
    return 0;
  },
});

const DATA_DIR_FLAGS = { "data-dir": flag.text("PATH", "The data_dir of the server.") };

function dataDirOf({ "data-dir": dataDir }: Flags<typeof DATA_DIR_FLAGS>): string {
  if (dataDir === undefined) throw new UsageError("-data-dir is needed");
  return dataDir;
}

const status = command({
  usage: "operator log status -data-dir PATH",
  description: `Tells which log the server of this data directory follows, or why it follows
    none, and how far its journal goes. On the server's machine.`,
  flags: DATA_DIR_FLAGS,
  maxNames: 0,
  async run({ flags }) {
    const { status, time, identity, first, last } = await inspectLog(dataDirOf(flags));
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
  },
});

const rebuild = command({
  usage: "operator log rebuild -data-dir PATH",
  description: `Asks the server of this data directory, which must be running and wait, to
    rebuild the region's log from what it holds. Entries that only other servers
    hold are then lost: choose the one whose journal goes furthest.`,
  flags: DATA_DIR_FLAGS,
  maxNames: 0,
  async run({ flags }) {
    await askForRebuild(dataDirOf(flags));
    process.stdout.write("asked; the server's log tells what comes of it\n");
    return 0;
  },
});

export const operator = commandGroup(
  `Manages snapshots, the keyring and a region's log. \`steppe help\` lists the other operator commands: api, autopilot,
  debug, metrics, raft, root keyring and scheduler.`,
  {
    "snapshot save": save,
    "snapshot restore": restore,
    "snapshot inspect": inspect,
    "keyring status": keyringStatus,
    "keyring reset": resetKeyring,
    "log status": status,
    "log rebuild": rebuild,
  },
);

function print(rows: readonly (readonly [string, string | number])[]): void {
  const width = rows.reduce((widest, [name]) => Math.max(widest, name.length), 0);
  for (const [name, value] of rows) process.stdout.write(`${name.padEnd(width)}  ${value}\n`);
}
