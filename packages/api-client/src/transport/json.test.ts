import fc from "fast-check";
import { expect, test } from "vitest";
import { decode, parse, stringify } from "./json.ts";

const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n });
const text = fc.string({ unit: fc.constantFrom('"', "\\", "\n", ":", "-", "é", "1799130567123456789") });

test("a 64-bit integer keeps its value and its digits both ways, whatever text surrounds it", () => {
  fc.assert(
    fc.property(int64, text, text, (integer, key, after) => {
      const json = `[{${JSON.stringify(key)}:${integer}},${JSON.stringify(after)}]`;
      const parsed = parse(json) as [Record<string, number | bigint>, string];
      expect([BigInt(parsed[0][key] ?? ""), parsed[1]]).toEqual([integer, after]);
      expect(stringify(parsed)).toBe(json);
      expect(stringify([{ [key]: integer }, after])).toBe(json);
    }),
  );
});

test("other values beside such an integer are as JSON has them", () => {
  const isSmall = (json: string) => !/(^|[[:,])-?\d{16,20}($|[\]},])/.test(json);
  fc.assert(
    fc.property(fc.json().filter(isSmall), (json) => {
      expect(parse(`[${json},9007199254740993]`)).toEqual([JSON.parse(json), 9007199254740993n]);
    }),
  );
});

test.each<[string, unknown]>([
  ["9007199254740991", Number.MAX_SAFE_INTEGER],
  ["-9007199254740993", -9007199254740993n],
  ["31536000000000000", 31_536e12],
  ["1152921504606846976", 2n ** 60n],
  ["18446744073709551615", 2n ** 64n - 1n],
  ["0.12345678901234566", 0.12345678901234566],
  ["-1234567890123456.5", -1234567890123456.5],
  ["1.2345678901234568e+29", 1.2345678901234568e29],
  ['"9007199254740993"', "9007199254740993"],
])("%s is read and written exactly", (json, value) => {
  expect(parse(json)).toBe(value);
  expect(stringify(value)).toBe(json);
});

test("long integers keep their digits where the layout does not lead, and text that looks like one stays", () => {
  const long = "1799130567123456789";
  const json = `{"Note":"a\\":${long},","At":${long},"More":{"Wait":${long},"List":["b",${long}]},"Text":":${long},"}`;

  const decoded = decode(json, { fields: { At: "time" } });

  expect(decoded).toMatchObject({ Note: `a":${long},`, At: BigInt(long), More: { Wait: Number(long) } });
  expect(stringify(decoded)).toBe(json);
});

test("`__proto__` is a key like any other", () => {
  const json = '{"__proto__":{"a":9007199254740993},"9007199254740993":{"__proto__":9007199254740993}}';
  expect(Object.getPrototypeOf(parse(json))).toBe(Object.prototype);
  expect(stringify(parse(json))).toBe(json);
});

test("a string can have millions of escapes", () => {
  const long = '"\\'.repeat(5_000_000);
  const [string, integer] = parse(stringify([long, 9007199254740993n])) as unknown[];
  expect([string === long, integer]).toEqual([true, 9007199254740993n]);
});

test.each(['["9007199254740993', "[09007199254740993]", "{9007199254740993:1}"])("%s is not JSON", (json) => {
  expect(() => parse(json)).toThrow(SyntaxError);
});
