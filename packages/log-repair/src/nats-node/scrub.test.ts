import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { findDamage } from "./scrub.ts";

const RECORDED = join(import.meta.dirname, "../../../../test/upgrade/fixtures/3dc1b24a-data/three.tar.gz");

/** A store that a real nats-server wrote, and the block of its log. */
function recordedStore() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-scrub-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  execFileSync("tar", ["-xzf", RECORDED, "-C", folder]);
  const store = join(folder, globSync("**/nats/jetstream", { cwd: folder })[0] ?? "");
  const path = join(store, globSync("*/streams/STEPPE_*/msgs/1.blk", { cwd: store })[0] ?? "");
  return { store, path, block: readFileSync(path) };
}

test("an intact store and a torn final write are not reported as damage", async () => {
  const { store, path, block } = recordedStore();
  for (const bytes of [block, block.subarray(0, -5), Buffer.concat([block, Buffer.alloc(4096)])]) {
    writeFileSync(path, bytes);
    expect(await findDamage(store)).toBeUndefined();
  }
});

test("a flipped bit is found in any byte of a record that NATS protects", async () => {
  const { store, path, block } = recordedStore();
  const firstRecordBytes = block.readUInt32LE(0);
  for (let at = 0; at < firstRecordBytes; at += at < 24 ? 1 : 7) {
    // Skip the subject length, which the checksum does not cover.
    if (at === 20 || at === 21) continue;
    writeFileSync(path, block.with(at, block.readUInt8(at) ^ 0x10));
    expect(await findDamage(store), `byte ${at}`).toBe(`${path} is damaged at byte 0`);
  }
});

test("a stream that NATS was deleting is not reported as damage", async () => {
  const { store, path } = recordedStore();
  const stream = dirname(dirname(path));
  renameSync(stream, join(dirname(stream), `.${basename(stream)}`));
  expect(await findDamage(store)).toBeUndefined();
});

test("a store in which no record has the known format is not called damaged", async () => {
  const { store } = recordedStore();
  for (const block of globSync(join(store, "**/*.blk"))) writeFileSync(block, Buffer.alloc(100, 1).fill(0, 1, 4));
  expect(await findDamage(store)).toBeUndefined();
});
