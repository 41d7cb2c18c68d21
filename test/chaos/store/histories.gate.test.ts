// The verdicts on the store's recorded histories. `node test/chaos/store/search.ts --record VARIANT` records one.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { checkSavedHistory, readSavedHistory } from "@steppe/chaos";
import { checkModel, isRead, type Operation } from "@steppe/checkers";
import { expect, test } from "vitest";
import { newFolder } from "../databases/example.ts";
import { historyFile } from "./steppe.ts";
import { VARIANTS, type VariantName } from "./variants.ts";
import { JUDGED, surpriseOf } from "./verdicts.ts";

test("each variant has a history, and each history a variant", () => {
  const files = JUDGED.map((name) => basename(historyFile(name)));
  expect(readdirSync(dirname(historyFile("plain"))).sort()).toEqual(files.sort());
});

function historyOf(name: VariantName) {
  const file = join(newFolder(), "history.jsonl");
  writeFileSync(file, gunzipSync(readFileSync(historyFile(name))));
  return readSavedHistory(file, undefined);
}

/** The anomalies that a search would be certain of, every four seconds of the first minute. */
async function earlyKinds(name: VariantName): Promise<string[]> {
  const asOf = (ms: number, { end = Infinity, result, ...rest }: Operation): Operation[] => {
    const call = rest.call as { op: string; final?: true };
    if (rest.start > ms || (call.final && isRead(call))) return [];
    return [end <= ms ? { ...rest, end, result } : { ...rest, outcome: "unknown" }];
  };
  const anomalies = (await historyOf(name)).workloads.flatMap(({ model, operations }) =>
    Array.from({ length: 15 }, (_, n) => operations.flatMap((it) => asOf(4_000 * (n + 1), it))).flatMap(
      (prefix) => checkModel(model, prefix, { isPrefix: true }).anomalies,
    ),
  );
  return anomalies.map(({ kind }) => kind);
}

test.for(JUDGED.filter((it) => VARIANTS[it].kind === undefined))(
  "no prefix of the history of %s is a violation",
  async (name) => {
    expect(await earlyKinds(name)).toEqual([]);
  },
);

test("a prefix of a history can prove two holders, but not a lost value", async () => {
  expect(await earlyKinds("split-brain")).toContain("two holders");
  expect(await earlyKinds("never-catches-up")).not.toContain("lost");
});

test.for(JUDGED)("the history of %s gets the expected verdict", async (name) => {
  const result = checkSavedHistory(await historyOf(name), {});
  expect(surpriseOf(name, result)).toBeUndefined();
  expect(result.verdict).toBe(VARIANTS[name].kind === undefined ? "passed" : "violated");
});
