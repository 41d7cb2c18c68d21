import { expect, test } from "vitest";
import { regionNames, regionToken } from "./region-name.ts";

test("a plain region name is its own token", () => {
  expect(regionToken("global")).toBe("global");
  expect(regionToken("eu-west-1")).toBe("eu-west-1");
});

test("different region names get different tokens, all valid in a subject", () => {
  const names = ["a.b", "a_b", "a_2eb", "a b", "a*b", "a>b", "a/b", "ä", "A.B", "a", "a_", "_a"];
  const tokens = names.map(regionToken);
  expect(new Set(tokens).size).toBe(names.length);
  for (const token of tokens) expect(token).toMatch(/^[A-Za-z0-9_-]+$/);
});

test("the log's subject is outside the bus's prefix", () => {
  const { logSubject, busPrefix } = regionNames("eu");
  expect(logSubject).toBe("steppe.eu.log");
  expect(logSubject.startsWith(busPrefix)).toBe(false);
});

test("an empty region name is rejected", () => {
  expect(() => regionToken("")).toThrow("empty");
});
