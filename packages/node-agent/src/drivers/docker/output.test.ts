// Cases that a real engine cannot produce on demand: other time formats, split responses, a crash between writes.
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClock } from "@steppe/runtime";
import { afterEach, beforeEach, expect, test } from "vitest";
import { contextOf, silent } from "../../testing/fixtures.ts";
import { logNumbers, logPath } from "../output/log-files.ts";
import type { Engine } from "./engine.ts";
import { ContainerOutput } from "./output.ts";

const MIB = 2 ** 20;
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(realpathSync(tmpdir()), "steppe-output-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

function frame(text: string): Buffer {
  const head = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]);
  head.writeUInt32BE(text.length, 4);
  return Buffer.concat([head, Buffer.from(text)]);
}

/** Simulates one run of the agent, against an engine whose log has these records. Returns the task's stdout. */
async function copy(records: readonly string[], tty = false): Promise<string> {
  const reply = Buffer.concat(records.map((record) => (tty ? Buffer.from(record) : frame(record))));
  const engine = {
    get: async () => ({ State: { Running: false, FinishedAt: "2020-01-01T00:00:00Z" } }),
    stream: async () => [...reply].map((byte) => Buffer.of(byte)),
  } as unknown as Engine;
  const context = contextOf(dir, { logs: { disabled: false, filesMax: 2, fileBytesMax: MIB } });
  const output = new ContainerOutput({ engine, container: "c", tty, clock: createClock(), logger: silent }, context);
  output.follow(new AbortController().signal);
  await output.drained();
  const log = { dir, name: "t.stdout" };
  return Buffer.concat(logNumbers(log).map((n) => readFileSync(logPath(log, n)))).toString();
}

test.each([
  ["Docker", "2026-01-02T03:04:05.000000006Z", "2026-01-02T03:04:05.000000007Z"],
  ["Podman", "2026-01-02T03:04:05Z", "2026-01-02T03:04:06Z"],
  ["Podman in a time zone", "2026-10-25T02:59:59+02:00", "2026-10-25T02:00:00.5+01:00"],
])("an engine log with the timestamps of %s resumes after any record, without duplicates", async (_, early, late) => {
  const texts = ["a\n", "a\n", " long", " line\n", "\n", "end"];
  const records = texts.map((text, i) => `${i < 4 ? early : late} ${text}`);
  for (let n = 0; n <= texts.length; n += 1) expect(await copy(records.slice(0, n))).toBe(texts.slice(0, n).join(""));
});

test.each([false, true])("an engine log (terminal: %s) survives partial lines and clock steps", async (tty) => {
  const records = ["2026-01-02T03:04:05Z a", "2026-01-02T03:04:05Z b\r\n", "2026-01-02T03:04:01Z c"];
  expect(await copy(records, tty)).toBe("ab\r\nc");
});

test("output that was written just before a crash is not repeated", async () => {
  const records = ["one\n", "two\n", "three\n"].map((text) => `2026-01-02T03:04:05Z ${text}`);
  await copy(records.slice(0, 1));
  appendFileSync(join(dir, "t.stdout.0"), "two\nth");
  await copy(records.slice(0, 2));
  expect(await copy(records)).toBe("one\ntwo\nthree\n");
});

test("output that went into a new file just before a crash is neither repeated nor lost", async () => {
  const earlier = `${"x".repeat(MIB - 32 * 1024 - 6)}\n`;
  const records = ["one\n", "two\n", "three\n"].map((text) => `2026-01-02T03:04:05Z ${text}`);
  writeFileSync(join(dir, "t.stdout.0"), earlier);
  await copy(records.slice(0, 1));
  appendFileSync(join(dir, "t.stdout.0"), "two\n");
  writeFileSync(join(dir, "t.stdout.1"), "th");
  expect((await copy(records)).slice(earlier.length)).toBe("one\ntwo\nthree\n");
});

test("the log of a container from an earlier release resumes after the stored timestamp", async () => {
  const time = "2026-01-02T03:04:05.000000006Z";
  writeFileSync(join(dir, "t.0.output"), time);
  writeFileSync(join(dir, "t.stdout.0"), "one\n");
  expect(await copy([`${time} one\n`, "2026-01-02T03:04:05.000000007Z two\n"])).toBe("one\ntwo\n");
});

test.each([0, 1, 7, 8, 9])("a spooled frame that begins %i bytes before a segment ends is read", async (before) => {
  const first = "x".repeat(MIB - 8 - before);
  const spooled = Buffer.concat([frame(first), frame("second")]);
  const spool = join(dir, "t.0.stdout.spool");
  mkdirSync(spool);
  writeFileSync(join(spool, "spool.0"), spooled.subarray(0, MIB));
  writeFileSync(join(spool, "spool.1"), spooled.subarray(MIB));
  writeFileSync(join(spool, "done"), "");
  expect((await copy([])).slice(first.length - 1)).toBe("xsecond");
});
