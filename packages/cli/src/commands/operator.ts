import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { access, constants, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import { acknowledgeLosses, describeLoss, inspectLog, requestRebuild } from "@steppe/log-repair";
import { FileError } from "@steppe/model";
import { commandText } from "@steppe/model/text";
import { cannotRead } from "@steppe/runtime/unreadable";
import { inspectSnapshot } from "@steppe/server";
import { apiCommand } from "../api/connection.ts";
import { command } from "../command.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { aligned, print } from "../output/print.ts";

export const save = apiCommand({
  usage: "operator snapshot save [-stale] [options] [FILE]",
  description: `Saves a snapshot of a region's state to FILE, which is created only after the snapshot is complete and
  verified. The default name is steppe-state-DATE-TIME.snap. A server that cannot reach the log may lack writes, so it
  saves its state only with -stale.`,
  flags: {},
  async run({ api, names }) {
    const now = new Date()
      .toISOString()
      .replace(/[-:]|\..*/g, "")
      .replace("T", "-");
    const [file = `steppe-state-${now}.snap`] = names;
    // Check the directory first, or the error would name the temporary file.
    await access(dirname(file), constants.W_OK);
    // Use a unique name: an existing file would belong to the user, and would keep its permissions.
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

export const restore = apiCommand({
  usage: "operator snapshot restore [options] FILE",
  description: `Replaces a region's state with the snapshot in FILE. All writes made since the snapshot are lost. The
  region continues at an index higher than any it has used.`,
  flags: {},
  async run({ api, names: [file] }) {
    if (file === undefined) throw new UsageError("FILE is required");
    await inspectNamed(file);
    const { Index, Warnings } = await api.call("PUT /v1/operator/snapshot", { body: createReadStream(file) });
    process.stdout.write(`restored ${file}; the region continues at index ${Index}\n`);
    if (Warnings !== undefined) process.stderr.write(`Warning: ${Warnings}\n`);
    return 0;
  },
});

export const inspect = command({
  usage: "operator snapshot inspect FILE",
  description: `Verifies the snapshot in FILE, and shows its region, index and object counts. Does not contact an
  agent.`,
  flags: {},
  keepUnknown: true,
  async run({ names: [file] }) {
    if (file === undefined) throw new UsageError("FILE is required");
    const { about, bytes, counts } = await inspectNamed(file);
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
    print(aligned(rows));
    return 0;
  },
});

async function inspectNamed(file: string): ReturnType<typeof inspectSnapshot> {
  return await inspectSnapshot(file).catch((error: unknown) => {
    throw error instanceof FileError ? cannotRead(file, error.cause) : error;
  });
}

export const keyringStatus = apiCommand({
  usage: "operator keyring status [options]",
  description: `Shows whether the keyring can encrypt variables, and lists the variables that it cannot decrypt.

  Exit codes: 0 healthy; 1 the keyring has a problem, or the request failed.`,
  flags: {},
  async run({ api }) {
    const { Problem, UnreadableVariables } = await api.call("GET /v1/operator/keyring/status");
    process.stdout.write(`${Problem || "all variables can be read and written"}\n`);
    const rows = (UnreadableVariables ?? []).map(({ Namespace, Path }) => [Namespace, Path] as const);
    if (rows.length > 0) print(aligned([["Namespace", "Path"], ...rows]));
    return Problem === "" ? 0 : 1;
  },
});

export const resetKeyring = apiCommand({
  usage: "operator keyring reset [options]",
  description: `Creates a new keyring after the wrapping key was lost. Nothing is deleted: existing variables become
  readable again if the old wrapping key is restored.`,
  flags: {},
  async run({ api }) {
    const { Key } = await api.call("PUT /v1/operator/keyring/reset");
    process.stdout.write(`created a new keyring with root key ${Key.KeyID}; back up its wrapping key\n`);
    process.stdout.write("`steppe operator keyring status` lists the variables to overwrite or delete\n");
    return 0;
  },
});

const DATA_DIR_FLAGS = { "data-dir": flag.text("PATH", "The server's data directory. Required.") };

function dataDirOf({ "data-dir": dataDir }: Flags<typeof DATA_DIR_FLAGS>): string {
  if (dataDir === undefined) throw new UsageError("-data-dir is required");
  return dataDir;
}

export const logStatus = command({
  usage: "operator log status -data-dir PATH",
  description: `Shows which log a server follows, or why it follows none, the range of indexes in its journal, and
  the entries that it has lost. Run it on the server's machine.`,
  flags: DATA_DIR_FLAGS,
  maxNames: 0,
  async run({ flags }) {
    const { status, time, identity, first, last, losses } = await inspectLog(dataDirOf(flags));
    const rows: (readonly [string, string | number])[] = [
      ["status", status ?? "unknown"],
      ["as of", time === 0 ? "never" : new Date(time / 1e6).toISOString()],
      ["log epoch", identity === undefined ? "none" : identity.epoch],
      ["log id", identity?.id || "-"],
      ["log base", identity?.base ?? 0],
      ["journal from", first],
      ["journal to", last],
      ...losses.map(({ from, to, path }) => ["lost entries", `${from} to ${to}, listed in ${path}`] as const),
    ];
    print(aligned(rows));
    const acknowledge = commandText("operator log acknowledge", { "data-dir": dataDirOf(flags) });
    if (losses.length > 0) process.stdout.write(`\nOnce you have dealt with the loss, run "${acknowledge}".\n`);
    return 0;
  },
});

export const acknowledgeLoss = command({
  usage: "operator log acknowledge -data-dir PATH",
  description: `Acknowledges that a server has lost log entries, so that health no longer reports them. Their list is kept.
  Run it on the machine of each server that reports a loss.`,
  flags: DATA_DIR_FLAGS,
  maxNames: 0,
  async run({ flags }) {
    const losses = await acknowledgeLosses(dataDirOf(flags));
    const lines = losses.map((it) => `acknowledged that ${describeLoss(it)}; the list stays in ${it.path}`);
    process.stdout.write(`${lines.join("\n") || "this server has no loss to acknowledge"}\n`);
    return 0;
  },
});

export const rebuildLog = command({
  usage: "operator log rebuild -data-dir PATH",
  description: `Asks a server to rebuild the region's log from its own data, and waits for the result. Run it on the
  server's machine, while the server is running. A log that works is not rebuilt. The new log needs a running NATS
  node for each replica; without them, the command fails and deletes nothing.

  Entries that only other servers hold are lost, so choose the server whose journal has the highest index. "steppe
  operator log status" shows it.`,
  flags: DATA_DIR_FLAGS,
  maxNames: 0,
  async run({ flags }) {
    const interrupted = new AbortController();
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interrupted.abort(new Error("interrupted")));
    const say = (line: string) => void process.stdout.write(`${line}\n`);
    const dataDir = dataDirOf(flags);
    const { last } = await inspectLog(dataDir);
    say(`writes after index ${last} that only other servers hold will be lost`);
    say(`rebuilt the region's log; its epoch is ${await requestRebuild(dataDir, say, interrupted.signal)}`);
    return 0;
  },
});
