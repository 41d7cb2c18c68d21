// The verdicts on the store's recorded histories. `node test/chaos/store/search.ts --record VARIANT` records one.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { checkSavedHistory, readSavedHistory } from "@steppe/chaos";
import { expect, test } from "vitest";
import { newFolder } from "../databases/example.ts";
import { historyFile } from "./steppe.ts";
import { NAMES, VARIANTS } from "./variants.ts";
import { surpriseOf } from "./verdicts.ts";

test("each variant has a history, and each history a variant", () => {
  const files = NAMES.map((name) => basename(historyFile(name)));
  expect(readdirSync(dirname(historyFile("plain"))).sort()).toEqual(files.sort());
});

test.for(NAMES)("the history of %s gets its verdict", async (name) => {
  const file = join(newFolder(), "history.jsonl");
  writeFileSync(file, gunzipSync(readFileSync(historyFile(name))));
  const result = checkSavedHistory(await readSavedHistory(file, undefined), {});
  expect(surpriseOf(name, result)).toBeUndefined();
  expect(result.verdict).toBe(VARIANTS[name].kind === undefined ? "passed" : "violated");
});
