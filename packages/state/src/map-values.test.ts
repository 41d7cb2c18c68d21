import { expect, test } from "vitest";
import { mapValues } from "./map-values.ts";

test("a copy keeps the order of the keys, and those that plain objects inherit", () => {
  const map = JSON.parse('{"web":1,"__proto__":2,"constructor":3,"api":4}') as Record<string, number>;
  expect(JSON.stringify(mapValues(map, (n) => -n))).toBe('{"web":-1,"__proto__":-2,"constructor":-3,"api":-4}');
  expect(Object.values(map)).toEqual([1, 2, 3, 4]);
});
