import { appendFileSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { MergedLogs } from "./merged-logs.ts";

const time = (second: number): string => `2026-01-02T03:04:0${second}.000Z`;
const pino = (second: number, msg: string): string => `${JSON.stringify({ level: "info", time: time(second), msg })}\n`;

function logsOf(contents: Readonly<Record<string, string>>) {
  const folder = mkdtempSync(join(tmpdir(), "steppe-merged-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = (id: string): string => join(folder, id);
  for (const [id, text] of Object.entries(contents)) writeFileSync(file(id), text);
  const logs = [...Object.keys(contents), "missing"].map((id) => ({ id, logFile: file(id) }));
  const merged = new MergedLogs();
  const read = (isLast = false) => [...merged.read(logs, isLast)];
  return { file, read, messages: (isLast = false) => read(isLast).map(({ msg }) => msg) };
}

test("merges pino's and nats-server's lines by time, and names the process that wrote each", () => {
  const { read } = logsOf({
    server: `${pino(1, "one")}{"time":"${time(3)}","process":"other","msg":"three"}\n`,
    nats: "[7] 2026/01/02 03:04:02.000123 [WRN] two\n",
  });
  expect(read()).toEqual([
    { level: "info", time: time(1), msg: "one", process: "server" },
    { level: "warn", time: time(2), msg: "two", process: "nats" },
    { time: time(3), msg: "three", process: "server" },
  ]);
});

test("a process's lines keep their order when its clock goes back", () => {
  const { messages } = logsOf({ a: pino(5, "first") + pino(1, "second"), b: pino(3, "other") });
  expect(messages()).toEqual(["other", "first", "second"]);
});

test("text without a time comes just before the next line, or else at the file's last change", () => {
  const { file, messages } = logsOf({
    a: `${pino(1, "start")}panic\n[1]\n${pino(3, "restart")}panic again\n`,
    b: pino(2, "two") + pino(4, "four") + pino(6, "six"),
  });
  utimesSync(file("a"), new Date(time(5)), new Date(time(5)));
  expect(messages()).toEqual(["start", "two", "panic", "[1]", "restart", "four", "panic again", "six"]);
});

test("yields each line once and whole, however long it is and however it was written", () => {
  const long = "é".repeat(200_000);
  const bytes = Buffer.from(pino(2, long));
  const { file, messages } = logsOf({ a: pino(1, "one") });
  appendFileSync(file("a"), bytes.subarray(0, 100_001));
  expect(messages()).toEqual(["one"]);
  appendFileSync(file("a"), bytes.subarray(100_001));
  appendFileSync(file("a"), "unfinished");
  expect(messages()).toEqual([long]);
  expect(messages(true)).toEqual(["unfinished"]);
});

test("a log that is written again is not repeated, and one that is replaced is read from its start", () => {
  const { file, messages } = logsOf({ a: pino(1, "one") + pino(2, "two") });
  const afterWriting = (text: string): string[] => {
    writeFileSync(file("a"), text);
    return messages();
  };
  expect(messages()).toEqual(["one", "two"]);
  expect(afterWriting("")).toEqual([]);
  expect(afterWriting(pino(1, "one"))).toEqual([]);
  expect(afterWriting(pino(1, "one") + pino(2, "two") + pino(3, "three"))).toEqual(["three"]);
  expect(afterWriting([4, 5, 6, 7].map((it) => pino(it, `new ${it}`)).join(""))).toHaveLength(4);
});
