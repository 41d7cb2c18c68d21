import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { DatabaseSync } from "node:sqlite";
import { silentLogger } from "@steppe/model";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { recordsIn } from "../journal/read-journal.ts";
import { LogGapError, type LogRecord } from "../log.ts";
import { encodeSnapshotFile } from "../snapshots/snapshot-file.ts";
import { describeLogContract, numberOf, payload, range, readAll } from "../testing/log-contract.ts";
import { openEmbeddedLog } from "./embedded-log.ts";
import { EmbeddedStore } from "./embedded-store.ts";

const logger = silentLogger;

const ever = new AbortController().signal;

/** Writes a snapshot file as `SnapshotFolder` does, and resolves with its path. */
async function snapshotFile(folder: string, index: number, content: Uint8Array): Promise<string> {
  const path = join(folder, "a.snapshot");
  const about = { index, region: "us", digest: 7, time: 9, version: "1", log: { epoch: 0, id: "", base: 0 } };
  await rm(path, { force: true });
  await writeFile(path, encodeSnapshotFile(about, inChunks(content)));
  return path;
}

function* inChunks(content: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < content.length; at += 100_000) yield content.subarray(at, at + 100_000);
}

const openIn = (folder: string) => openEmbeddedLog({ path: join(folder, "log.db"), logger });

/** Lists the snapshot files that the log owns. */
const snapshotsIn = async (folder: string) => (await readdir(folder)).filter((name) => name.includes("snapshot-"));

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "steppe-log-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

describeLogContract("embedded", async () => {
  const folder = await mkdtemp(join(tmpdir(), "steppe-log-"));
  return {
    open: ({ base } = {}) =>
      openEmbeddedLog({ path: join(folder, "log.db"), logger, ...(base !== undefined && { base }) }),
    // The log runs in the test's own process, so there is nothing to kill. A separate test below covers a kill.
    crash: async () => undefined,
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }),
  };
});

describe("embedded log", () => {
  test("records are exported during appends, as chunks in the journal's format that reuse one buffer", async () => {
    const log = await openEmbeddedLog({ path: join(await temporaryFolder(), "log.db"), logger });
    onTestFinished(() => log.close());
    // Five records fit into one chunk.
    for (let i = 1; i <= 40; i++) await log.append(new TextEncoder().encode(`record ${i}`.padEnd(200_000)));
    const seen = new Set<ArrayBufferLike>();
    let count = 0;
    async function* pieces() {
      for await (const chunk of log.recordChunks(5, 30)) {
        seen.add(chunk.buffer);
        count += 1;
        // Copy the chunk, because the next chunk reuses its buffer.
        yield new Uint8Array(chunk);
        await log.append(payload(99));
      }
    }
    const all: LogRecord[] = [];
    for await (const records of recordsIn(pieces(), 5)) all.push(...records);
    expect(all.map(({ index }) => index)).toEqual(range(5, 30));
    expect(all.map(numberOf)).toEqual(range(5, 30));
    expect([seen.size, count]).toEqual([1, 6]);
    for await (const chunk of log.recordChunks(40, 40)) expect(seen).toContain(chunk.buffer);
    await log.truncate(10);
    await expect(log.recordChunks(10, 30).next()).rejects.toBeInstanceOf(LogGapError);
  });

  test("a snapshot file is saved as a hard link, and survives the deletion of the original", async () => {
    const folder = await temporaryFolder();
    const content = Buffer.alloc(3_000_000, "snapshot");
    const path = await snapshotFile(folder, 2, content);
    const log = await openIn(folder);
    await log.append(payload(1));
    await log.append(payload(2));
    const [, index] = await Promise.all([log.saveSnapshotFile(2, path, ever), log.append(payload(3))]);
    expect(index).toBe(3);
    expect((await stat(path)).nlink).toBe(2);
    await rm(path);
    expect(await log.loadSnapshot()).toEqual({ index: 2, data: new Uint8Array(content) });
    await log.close();
    const again = await openIn(folder);
    onTestFinished(() => again.close());
    expect(await again.loadSnapshot()).toEqual({ index: 2, data: new Uint8Array(content) });
    expect(await again.lastIndex()).toBe(3);
  });

  test("only the newest snapshot is kept, whether it was saved from a file or from bytes", async () => {
    const folder = await temporaryFolder();
    const log = await openIn(folder);
    onTestFinished(() => log.close());
    for (let i = 1; i <= 4; i++) await log.append(payload(i));
    await log.saveSnapshotFile(1, await snapshotFile(folder, 1, payload(1)), ever);
    await log.saveSnapshotFile(2, await snapshotFile(folder, 2, payload(2)), ever);
    expect(await log.loadSnapshot()).toEqual({ index: 2, data: payload(2) });
    expect(await snapshotsIn(folder)).toHaveLength(1);
    await log.saveSnapshot(3, payload(3));
    expect(await log.loadSnapshot()).toEqual({ index: 3, data: payload(3) });
    expect(await snapshotsIn(folder)).toEqual([]);
    await log.saveSnapshotFile(4, await snapshotFile(folder, 4, payload(4)), ever);
    await log.restart(9, payload(9));
    expect(await log.loadSnapshot()).toEqual({ index: 9, data: payload(9) });
    expect(await snapshotsIn(folder)).toEqual([]);
  });

  test.each(["before", "after"])("a restore wins over a snapshot that begins just %s it", async (when) => {
    const folder = await temporaryFolder();
    const log = await openIn(folder);
    onTestFinished(() => log.close());
    await log.append(payload(1));
    const path = await snapshotFile(folder, 1, payload(1));
    const calls = [() => log.saveSnapshotFile(1, path, ever), () => log.restart(9, payload(9))];
    await Promise.all((when === "before" ? calls : calls.reverse()).map((call) => call()));
    expect(await log.loadSnapshot()).toEqual({ index: 9, data: payload(9) });
    expect(await snapshotsIn(folder)).toEqual([]);
  });

  test("a snapshot file that a crash left behind is removed when the log opens", async () => {
    const folder = await temporaryFolder();
    const before = await openIn(folder);
    await before.append(payload(1));
    await before.saveSnapshotFile(1, await snapshotFile(folder, 1, payload(1)), ever);
    await before.close();
    await writeFile(join(folder, "log.db.snapshot-99"), "cut sh");
    const log = await openIn(folder);
    onTestFinished(() => log.close());
    expect(await snapshotsIn(folder)).toEqual(["log.db.snapshot-1"]);
    expect(await log.loadSnapshot()).toEqual({ index: 1, data: payload(1) });
  });

  test("a snapshot file with a damaged header or the wrong index does not replace the previous snapshot", async () => {
    const folder = await temporaryFolder();
    const log = await openIn(folder);
    onTestFinished(() => log.close());
    const before = new Uint8Array([1, 2, 3]);
    await log.append(payload(1));
    await log.saveSnapshot(1, before);
    const path = await snapshotFile(folder, 2, payload(2));
    await expect(log.saveSnapshotFile(1, path, ever)).rejects.toThrow(`${path} has index 2, expected 1`);
    await writeFile(path, "STPSnapshot it is not");
    await expect(log.saveSnapshotFile(1, path, ever)).rejects.toThrow("the snapshot is truncated");
    await expect(log.saveSnapshotFile(1, `${path}-absent`, ever)).rejects.toThrow("no such file");
    expect(await log.loadSnapshot()).toEqual({ index: 1, data: before });
    expect(await log.append(payload(2))).toBe(2);
  });

  test("loading a corrupted snapshot file fails with the file's name", async () => {
    const folder = await temporaryFolder();
    const log = await openIn(folder);
    onTestFinished(() => log.close());
    await log.append(payload(1));
    const path = await snapshotFile(folder, 1, Buffer.alloc(300_000, "snapshot"));
    await log.saveSnapshotFile(1, path, ever);
    const bytes = await readFile(path);
    bytes[200_000] = 0;
    // The log's snapshot is a hard link to this file.
    await writeFile(path, bytes);
    await expect(log.loadSnapshot()).rejects.toThrow("log.db.snapshot-1 cannot be read: the snapshot is damaged");
  });

  test("an aborted save keeps the previous snapshot, and the log can be closed at once", async () => {
    const folder = await temporaryFolder();
    const log = await openIn(folder);
    const before = new Uint8Array([1, 2, 3]);
    await log.append(payload(1));
    await log.saveSnapshot(1, before);
    const path = await snapshotFile(folder, 1, Buffer.alloc(30_000_000));
    const stop = new AbortController();
    const saved = log.saveSnapshotFile(1, path, stop.signal);
    stop.abort(new Error("the server stops"));
    await expect(saved).rejects.toThrow("the server stops");
    await expect(log.saveSnapshotFile(1, path, stop.signal)).rejects.toThrow("the server stops");
    await log.close();
    const again = await openIn(folder);
    onTestFinished(() => again.close());
    expect(await again.loadSnapshot()).toEqual({ index: 1, data: before });
  });

  test("a log of format 1 is read and upgraded to format 2, and format 3 is rejected", async () => {
    const folder = await temporaryFolder();
    const before = await openIn(folder);
    for (let i = 1; i <= 3; i++) await before.append(payload(i));
    await before.saveSnapshot(2, payload(2));
    await before.close();
    const format = (to?: number) => {
      using db = new DatabaseSync(join(folder, "log.db"));
      if (to !== undefined) db.exec(`PRAGMA user_version=${to}`);
      return db.prepare("PRAGMA user_version").get()?.user_version;
    };
    format(1);
    const log = await openIn(folder);
    expect(await log.loadSnapshot()).toEqual({ index: 2, data: payload(2) });
    expect((await readAll(log, 0, 3)).map(numberOf)).toEqual(range(1, 3));
    await log.close();
    expect(format()).toBe(2);
    format(3);
    await expect(openIn(folder)).rejects.toThrow("has format 3; this version reads 2");
  });

  test("every acknowledged record survives a kill of the process", async () => {
    const path = join(await temporaryFolder(), "log.db");
    const writer = `
      import { openEmbeddedLog } from ${JSON.stringify(new URL("./embedded-log.ts", import.meta.url).href)};
      const logger = { error() {}, warn() {}, info() {}, debug() {} };
      const log = await openEmbeddedLog({ path: ${JSON.stringify(path)}, logger });
      for (let i = 1; ; i++) {
        await log.append(new TextEncoder().encode("record " + i));
        console.log(i);
      }`;
    const child = spawn(
      process.execPath,
      ["--disable-warning=ExperimentalWarning", "--input-type=module", "-e", writer],
      {
        stdio: ["ignore", "pipe", "inherit"],
      },
    );
    let acknowledged = 0;
    for await (const line of createInterface(child.stdout)) {
      acknowledged = Number(line);
      if (acknowledged === 100) child.kill("SIGKILL");
    }
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
    expect(acknowledged).toBeGreaterThanOrEqual(100);

    const log = await openEmbeddedLog({ path, logger });
    onTestFinished(() => log.close());
    expect(await log.lastIndex()).toBeGreaterThanOrEqual(acknowledged);
    expect((await readAll(log, 0, acknowledged)).slice(0, acknowledged).map(numberOf)).toEqual(range(1, acknowledged));
  });

  test("a second open fails because the log is in use", async () => {
    const path = join(await temporaryFolder(), "log.db");
    const log = await openEmbeddedLog({ path, logger });
    onTestFinished(() => log.close());
    await expect(openEmbeddedLog({ path, logger })).rejects.toThrow(`the log at ${path} is in use by another process`);
    expect(await log.append(payload(1))).toBe(1);
  });

  test("a file that is not a database is rejected with its path", async () => {
    const path = join(await temporaryFolder(), "log.db");
    await writeFile(path, "not a database at all, ".repeat(100));
    await expect(openEmbeddedLog({ path, logger })).rejects.toThrow(`the log at ${path} is damaged`);
  });

  test("opening in a missing directory fails with the path", async () => {
    const path = join(await temporaryFolder(), "absent", "log.db");
    await expect(openEmbeddedLog({ path, logger })).rejects.toThrow(`cannot open the log at ${path}`);
  });

  test("a tail stops at a corrupted record, and names its index", async () => {
    const path = join(await temporaryFolder(), "log.db");
    const before = await openEmbeddedLog({ path, logger });
    for (let i = 1; i <= 9; i++) await before.append(payload(i));
    await before.close();
    const bytes = await readFile(path);
    bytes[bytes.indexOf("record 5") + 7] = "X".charCodeAt(0);
    await writeFile(path, bytes);

    const log = await openEmbeddedLog({ path, logger });
    onTestFinished(() => log.close());
    const tail = log.tail(0, () => undefined, new AbortController().signal);
    await expect(tail).rejects.toThrow(`the log at ${path} is damaged: entry 5 fails its checksum`);
  });

  test("a configured payload limit is enforced", async () => {
    const log = await openEmbeddedLog({ path: join(await temporaryFolder(), "log.db"), logger, payloadMax: 100 });
    onTestFinished(() => log.close());
    await expect(log.append(new Uint8Array(101))).rejects.toThrow(
      "log entry of 101 bytes is larger than the limit of 100 bytes",
    );
  });

  test("a restart from a snapshot drops older records, fails readers and writers, and sets the index", async () => {
    const path = join(await temporaryFolder(), "log.db");
    const log = await openEmbeddedLog({ path, logger });
    for (let i = 1; i <= 5; i++) await log.append(payload(i));
    const reader = expect(log.tail(5, () => undefined, ever)).rejects.toThrow("was compacted");
    await log.restart(100, payload(7));
    await reader;
    await expect(log.append(payload(6))).rejects.toMatchObject({ outcome: "refused" });
    await log.close();
    const again = await openEmbeddedLog({ path, logger });
    onTestFinished(() => again.close());
    expect(await again.firstIndex()).toBe(101);
    expect(await again.append(payload(6))).toBe(101);
    expect(await again.loadSnapshot()).toEqual({ index: 100, data: payload(7) });
  });
});

test("an operator's copy of a snapshot beside the log is left alone", async () => {
  const folder = await temporaryFolder();
  for (const name of ["log.db.snapshot-7", "log.db.snapshot-7.bak"]) await writeFile(join(folder, name), "");
  await (await openIn(folder)).close();
  expect(await snapshotsIn(folder)).toEqual(["log.db.snapshot-7.bak"]);
});

test("the log opens after a process has exited without closing it", async () => {
  const folder = await temporaryFolder();
  const script = `import(${JSON.stringify(join(import.meta.dirname, "embedded-log.ts"))})
    .then(({ openEmbeddedLog }) => openEmbeddedLog({ path: process.argv[1], logger: console }))
    .then((log) => log.append(new Uint8Array(1)))
    .then(() => process.exit(1))`;
  await once(spawn(process.execPath, ["-e", script, join(folder, "log.db")]), "exit");
  const log = await openIn(folder);
  expect(await log.lastIndex()).toBe(1);
  await log.close();
});

test("the embedded store has SQLite sync each write, with fullfsync for macOS", async () => {
  const exec = vi.spyOn(DatabaseSync.prototype, "exec");
  const store = new EmbeddedStore({ path: join(await temporaryFolder(), "log.db"), base: 0, mustExist: false });
  const db = exec.mock.contexts[0] as DatabaseSync;
  exec.mockRestore();
  const settings = ["synchronous", "fullfsync"].map((name) => db.prepare(`PRAGMA ${name}`).get()?.[name]);
  store.close();
  expect(settings).toEqual([2, 1]);
});
