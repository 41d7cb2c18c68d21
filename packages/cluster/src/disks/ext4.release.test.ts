import { expect, test } from "vitest";
import { type Comparison, compareWithExt4 } from "./testing/compare.ts";
import { Ext4 } from "./testing/ext4.ts";

test.for([1, 251, 501, 751])(
  "lossy disk: 250 sequences from seed %i keep what was synced, and can lose what ext4 lost",
  (first) => {
    using ext4 = new Ext4();
    const comparisons = Array.from({ length: 250 }, (_, n) => compareWithExt4(ext4, first + n));

    const count = (key: keyof Comparison): number => comparisons.filter((it) => it[key]).length;
    expect(count("ext4LostNames")).toBeGreaterThan(125);
    expect(count("ext4LostData")).toBeGreaterThan(125);
    expect(count("optionHasSameNames")).toBeGreaterThan(210);
    expect(count("strictHasSameNames")).toBeLessThan(count("optionHasSameNames"));
  },
);
