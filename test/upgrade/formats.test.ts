import { hash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import { openEmbeddedLog, openJournal, SnapshotFolder } from "@steppe/log";
import { Roster } from "@steppe/machines";
import { silentLogger as logger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { LOG_VERSION, SNAPSHOT_FORMAT } from "@steppe/state";
import { beforeEach, expect, test } from "vitest";
import { AllocationStore } from "../../packages/node-agent/src/alloc/store.ts";

const PROTO = join(import.meta.dirname, "../../proto/steppe/v1");
const LOG = { epoch: 1, id: "log", base: 0 };
const files = createFiles();
let folder = "";

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "steppe-formats-"));
  return () => rmSync(folder, { recursive: true });
});

function fingerprint(format: unknown, layout: string | Buffer): string {
  return `${format}: ${hash("sha256", layout).slice(0, 12)}`;
}

/** The fields of a message and of all messages in it. */
function fieldsOf(root: string): string {
  const source = readdirSync(PROTO)
    .map((name) => readFileSync(join(PROTO, name), "utf8").replace(/\/\/.*/g, ""))
    .join("\n");
  const bodies = new Map([...source.matchAll(/^message (\w+) \{\n(.*?)^\}/gms)].map(([, name, body]) => [name, body]));
  const messages = new Set([root]);
  const fields: string[] = [];
  for (const message of messages) {
    for (const [field, type = ""] of bodies.get(message)?.matchAll(/(?:\S+ )?(\w+)>? \w+ = \d+/g) ?? []) {
      fields.push(`${message} ${field}`);
      messages.add(type);
    }
  }
  return fields.sort().join("\n");
}

/** Returns the fingerprint of the directory's only file, and increments the file's format number. */
function advanceFile(): string {
  const path = join(folder, readdirSync(folder).join());
  const bytes = readFileSync(path);
  const before = fingerprint(bytes.readUInt16BE(4), bytes);
  const next = bytes.readUInt16BE(4) + 1;
  bytes.writeUInt16BE(next, 4);
  bytes.writeUInt32BE(crc32(bytes.subarray(14, 14 + bytes.readUInt32BE(6)), next - 1), 10);
  writeFileSync(path, bytes);
  return before;
}

/** Returns the fingerprint of the database's schema, and increments its format number. */
function advanceDatabase(path: string): string {
  using db = new DatabaseSync(path);
  const format = Number(db.prepare("PRAGMA user_version").get()?.user_version);
  db.exec(`PRAGMA user_version=${format + 1}`);
  return fingerprint(format, JSON.stringify(db.prepare("SELECT sql FROM sqlite_schema ORDER BY name").all()));
}

test("the fields of log entries change only with the log version", () => {
  expect(fingerprint(LOG_VERSION, fieldsOf("Entry"))).toBe("19: 65d9d52678e2");
});

test("the fields of snapshot records change only with the snapshot format", () => {
  expect(fingerprint(SNAPSHOT_FORMAT, fieldsOf("SnapshotRecord"))).toBe("14: fd81427f1cf3");
});

test("snapshot files keep their layout, and a newer format is rejected", async () => {
  const snapshots = new SnapshotFolder(files, folder, logger);
  await snapshots.save({ index: 1, region: "eu", digest: 2, time: 3, log: LOG, version: "any" }, [Buffer.of(4)]);
  expect(advanceFile()).toBe("1: 9e6f159731d3");
  await expect(snapshots.newest()).rejects.toThrow("has format 2");
});

test("the journal keeps its layout, and a newer format is rejected", async () => {
  const journal = await openJournal({ files, folder, logger });
  await journal.restart(LOG, 0);
  await journal.append([{ index: 1, payload: Buffer.of(4) }]);
  await journal.close();
  expect(advanceFile()).toBe("1: d286f7f9cd17");
  await expect(openJournal({ files, folder, logger })).rejects.toThrow("has format 2");
});

test("the embedded log keeps its schema, and a newer format is rejected", async () => {
  const path = join(folder, "log.db");
  await (await openEmbeddedLog({ path, logger })).close();
  expect(advanceDatabase(path)).toBe("2: f9b5583c39c7");
  await expect(openEmbeddedLog({ path, logger })).rejects.toThrow("has format 3");
});

test("a node's allocation store keeps its schema, and a newer format is rejected", () => {
  new AllocationStore(folder, logger).close();
  expect(advanceDatabase(join(folder, "allocations.db"))).toBe("1: a4ba65bd9673");
  expect(() => new AllocationStore(folder, logger)).toThrow("has format 2");
});

test("a machine's roster keeps its schema and fields, and a newer format is rejected", () => {
  const path = join(folder, "roster.db");
  new Roster(path)[Symbol.dispose]();
  expect(advanceDatabase(path)).toBe("1: 901edfdfbd6e");
  expect(fingerprint(1, fieldsOf("RosterRecord"))).toBe("1: eabac0321b9d");
  expect(() => new Roster(path)).toThrow("has format 2");
});
