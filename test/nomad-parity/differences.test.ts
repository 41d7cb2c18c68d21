import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { compare, type Evidence, normalize, problemsOf } from "./compare.ts";
import { EVIDENCE, INTENDED } from "./differences.ts";
import { compatibilityPage, PAGE } from "./page.ts";
import { loadScenarios } from "./scenario.ts";
import { SUBJECTS } from "./sequences/allowances.ts";

test("docs/reference/compatibility.md shows the list of differences (npm run docs writes it)", () => {
  // The formatter pads the columns of tables.
  const unpadded = (page: string) => page.replaceAll(/ +/g, " ").replaceAll(/-{3,}/g, "---");
  expect(unpadded(readFileSync(PAGE, "utf8"))).toBe(unpadded(compatibilityPage()));
});

test("scenarios have distinct names, and all evidence names one", async () => {
  const names = (await loadScenarios()).map(([name]) => name);
  expect(names).toEqual([...new Set(names)]);
  expect(EVIDENCE.filter(([path]) => !names.some((name) => path.startsWith(`${name}/`)))).toEqual([]);
});

test("sequences allow only for differences that are listed with a reason", () => {
  const listed = Object.values(INTENDED).flatMap((differences) => differences.map(({ subject }) => subject));
  expect(SUBJECTS.filter((it) => !listed.includes(it))).toEqual([]);
});

test.each<[name: string, steppe: unknown, nomad: unknown, listed: Evidence[], problems: string[]]>([
  ["accepts equal values", [1], [1], [["other/a", 1]], []],
  ["reports an unlisted difference", [1], [1, 2], [], ["s/a/1: Steppe undefined, Nomad 2"]],
  ["distinguishes a list from a map", [], {}, [], ["Steppe [], Nomad {}"]],
  ["accepts a listed difference", [1], [2], [["s/a/*", 1]], []],
  ["reports an entry that no longer differs", 1, 1, [["s/a", 1]], ["no longer differs"]],
  ["reports an unlisted value of Steppe", 3, 2, [["s/a", 1]], ["Steppe 3", "no longer differs"]],
  ["reports an unlisted value of Nomad", 1, 2, [["s/*", 1, undefined]], ["Nomad 2", "no longer differs"]],
])("the comparison %s", (_, steppe, nomad, listed, problems) => {
  const found = problemsOf("s", compare("s", { a: steppe }, { a: nomad }), listed);
  expect(found).toEqual(problems.map((text) => expect.stringContaining(text)));
});

test("masking hides what changes from run to run, but not that a value is unset", () => {
  const value = { CreateIndex: 7, ModifyIndex: 0, Count: 7, At: "2026-01-02T03:04:05.6Z", Dir: "/tmp/x/a" };
  expect(normalize(value, "/tmp/x")).toEqual({ ...value, CreateIndex: "<index>", At: "<time>", Dir: "<folder>/a" });
});
