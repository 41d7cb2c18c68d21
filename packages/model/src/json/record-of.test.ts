import { expect, test } from "vitest";
import { recordOf } from "./record-of.ts";

test("keys keep their order, including __proto__ and constructor", () => {
  const record = recordOf(["web", "__proto__", "constructor", "api"].map((key, n) => [key, n]));
  expect(JSON.stringify(record)).toBe('{"web":0,"__proto__":1,"constructor":2,"api":3}');
});
