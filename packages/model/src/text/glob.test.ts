import { describe, expect, it } from "vitest";
import { matchesGlob } from "./glob.ts";

describe("globs", () => {
  it.each([
    ["*", "", true],
    ["*", "dc1", true],
    ["dc1", "dc1", true],
    ["dc1", "dc12", false],
    ["dc*", "dc12", true],
    ["*-west", "us-west", true],
    ["a*a", "a", false],
    ["a*b*c", "aXbYc", true],
    ["a*bb*c", "abc", false],
    ["a**c", "ac", true],
    // Naive backtracking would take hours.
    [`${"a*".repeat(30)}b`, "a".repeat(60), false],
  ])("matching %s against %s gives %s", (pattern, text, expected) => {
    expect(matchesGlob(pattern, text)).toBe(expected);
  });
});
