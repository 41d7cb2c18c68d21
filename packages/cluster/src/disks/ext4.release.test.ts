import { expect, test } from "vitest";
import { type Comparison, compareWithExt4 } from "./testing/compare.ts";
import { Ext4 } from "./testing/ext4.ts";

test("lossy disk: 1,000 sequences keep what was synced, and can lose what ext4 lost", { timeout: 1_200_000 }, () => {
  using ext4 = new Ext4();
  const comparisons = Array.from({ length: 1_000 }, (_, n) => compareWithExt4(ext4, n + 1));

  const count = (key: keyof Comparison): number => comparisons.filter((it) => it[key]).length;
  expect(count("ext4LostNames")).toBeGreaterThan(500);
  expect(count("ext4LostData")).toBeGreaterThan(500);
  expect(count("optionHasSameNames")).toBeGreaterThan(850);
  expect(count("strictHasSameNames")).toBeLessThan(count("optionHasSameNames"));
});
