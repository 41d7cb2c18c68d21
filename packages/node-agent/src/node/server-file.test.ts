import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRandom } from "@steppe/runtime";
import { createStepClock, type RecordingLogger, recordingLogger } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ServerPool } from "../server-pool.ts";
import { ServerFile } from "./server-file.ts";

let dir: string;
let logger: RecordingLogger;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-servers-"));
  logger = recordingLogger();
});
afterEach(() => rmSync(dir, { recursive: true }));

function start(...configured: string[]): ServerPool {
  return new ServerPool(
    configured,
    vi.fn(),
    createStepClock(),
    createRandom(),
    new ServerFile(dir, configured, logger),
  );
}

test("after a restart, a configured server is tried first, and then a learned one", () => {
  const configured = Array.from({ length: 50 }, (_, n) => `old:${n}`);
  start(...configured).learn(["new:1"]);
  const pool = start(...configured.toReversed());
  expect(configured).toContain(pool.current);
  pool.moveOnFrom(pool.current);
  expect(pool.current).toBe("new:1");
  pool.moveOnFrom(pool.current);
  expect(configured).toContain(pool.current);
});

test("a changed client.servers discards the learned servers", () => {
  start("a:1").learn(["a:1", "b:1"]);
  expect(start("other:1").addresses).toEqual(["other:1"]);
});

test("servers that stop one by one stay stored, until a new one appears", () => {
  const pool = start("a:1");
  for (const live of [["b:1", "c:1"], ["c:1"], []]) pool.learn(live);
  expect(start("a:1").addresses).toEqual(["b:1", "c:1", "a:1"]);
  pool.learn(["c:1", "d:1"]);
  expect(start("a:1").addresses).toEqual(["c:1", "d:1", "a:1"]);
});

test("what the node learns after -update-servers replaces what it had stored", () => {
  const pool = start("a:1");
  pool.learn(["b:1"]);
  pool.replace(["x:1"]);
  expect(pool.addresses).toEqual(["x:1"]);
  pool.learn(["x:1", "y:1"]);
  expect(start("a:1").addresses).toEqual(["x:1", "y:1", "a:1"]);
});

test.each(["", "null", '{"configured":["a:1"],"learned":[7]}'])("a file of %j is ignored, and replaced", (text) => {
  writeFileSync(join(dir, "servers.json"), text);
  const pool = start("a:1");
  expect(pool.addresses).toEqual(["a:1"]);
  pool.learn(["b:1"]);
  expect(start("a:1").addresses).toEqual(["b:1", "a:1"]);
  expect(logger.lines.map(({ message }) => message)).toEqual([expect.stringContaining("cannot read the stored")]);
});

test("a failed write does not fail the heartbeat, and is repeated", () => {
  const pool = start("a:1");
  mkdirSync(join(dir, "servers.json"));
  pool.learn(["b:1"]);
  rmSync(join(dir, "servers.json"), { recursive: true });
  pool.learn(["b:1"]);
  expect(start("a:1").addresses).toEqual(["b:1", "a:1"]);
});
