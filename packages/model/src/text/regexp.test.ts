// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Go's replacement syntax
import { expect, test } from "vitest";
import { compileRegexp, type Regexp } from "./regexp.ts";

test.each([
  ["$1-$2", "b-c a-b"],
  ["${1}x", "bx ax"],
  ["$1x", " "],
  ["$first$$", "b$ a$"],
  ["${nobody}$9", " "],
  ["$0", "bc ab"],
])("the replacement %s expands groups as Go does", (by, expected) => {
  const pattern = compileRegexp("(?P<first>\\w)(\\w)") as Regexp;
  expect(pattern.replaceAll("bc ab", by)).toBe(expected);
});
