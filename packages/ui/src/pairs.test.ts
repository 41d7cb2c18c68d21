import { expect, test } from "vitest";
import { mapOf, merged } from "./pairs.ts";

const pairs = (items: Record<string, string>) => Object.entries(items);

test("a merge takes what only they changed, added or removed, and keeps all that I changed", () => {
  const base = pairs({ same: "0", theirs: "0", mine: "0", both: "0", theyRemove: "0", iRemove: "0" });
  const mine = pairs({ same: "0", theirs: "0", mine: "1", both: "1", theyRemove: "0", iAdd: "1" });
  const theirs = pairs({ same: "0", theirs: "2", mine: "0", both: "2", iRemove: "2", theyAdd: "2" });
  expect(mapOf(merged(base, mine, theirs))).toEqual({
    same: "0",
    theirs: "2",
    mine: "1",
    both: "1",
    iAdd: "1",
    theyAdd: "2",
  });
});

test("half of a surrogate pair is refused, because UTF-8 cannot hold it", () => {
  expect(() => mapOf(pairs({ key: "\ud83d" }))).toThrow("Item 1 is not valid Unicode.");
});
