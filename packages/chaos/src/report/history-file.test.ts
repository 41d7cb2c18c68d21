import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ModelName } from "@steppe/checkers";
import { expect, onTestFinished, test } from "vitest";
import { checkSavedHistory, readSavedHistory } from "./history-file.ts";
import { describeHistoryCheck } from "./text.ts";

const line = (start: number, call: object, result?: unknown): string =>
  JSON.stringify({ client: "c", key: "x", call, start, end: start + 1, outcome: "ok", result });
const WRITES = [line(1000, { op: "write", value: 1 }), line(2000, { op: "write", value: 2 })];

async function check(text: string, model?: ModelName): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "steppe-history-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "h.jsonl"), text);
  return describeHistoryCheck(checkSavedHistory(await readSavedHistory(join(folder, "h.jsonl"), model), {}));
}

test("a history from elsewhere is explained by its faults, as Windows saves it too", async () => {
  const fault = '{"fault":"crash\\neu","start":1900,"end":2500}';
  const text = await check(`\ufeff${[...WRITES, "", line(3000, { op: "read" }, 1), fault].join("\r\n")}`, "register");
  expect(text.split("\n").slice(2, 5)).toEqual([
    expect.stringMatching(/1\.000s to 1\.001s +c +write 1 .*, 899ms before crash eu$/),
    expect.stringMatching(/2\.000s to 2\.001s +c +write 2 .*, during crash eu$/),
    expect.stringMatching(/3\.000s to 3\.001s +c +read returned 1, 500ms after crash eu$/),
  ]);
});

test.each([
  [[], "Could not check: the history has no operation"],
  [['{"workload":"x","model":"set"}', ...WRITES], "Could not check: 1 of 1"],
  [['{"workload":"x","model":"set"}', ...WRITES, line(3000, { op: "read" }, [1, 2])], "Passed"],
  [
    ['{"workload":"x","model":"set","incomplete":"cut short"}', ...WRITES, line(3000, { op: "read" }, [1, 2])],
    "(cut short)",
  ],
])("%j is judged", async (lines, verdict) => {
  expect(await check(lines.join("\n"))).toContain(verdict);
});

test.each([
  [["[1]"], /line 1 of .*h.jsonl is not a JSON object/],
  [WRITES, /line 1 .* has the key "x", whose model is not declared: pass -model/],
  [['{"workload":"x","model":"queue"}'], /expected one of set, register, exclusive/],
  [['{"workload":"x","model":"set"}', line(0, { op: "pop" }, 1)], /^line 2 /],
  [['{"fault":"crash"}'], /without a valid start/],
])("%j is rejected with its line", async (lines, message) => {
  await expect(check(lines.join("\n"))).rejects.toThrow(message);
});
