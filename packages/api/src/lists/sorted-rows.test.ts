import fc from "fast-check";
import { expect, test } from "vitest";
import { first } from "./paging.ts";
import { SortedRows, within } from "./sorted-rows.ts";

const ascending = (a: number, b: number) => a - b;
const SIZE = 1_009;
/** Distinct numbers below `SIZE`, which is prime, in an order that depends on `stride`. */
const scattered = (count: number, stride: number) => Array.from({ length: count }, (_, n) => (n * stride) % SIZE);

const step = fc.record({
  what: fc.constantFrom("add", "delete", "up", "down"),
  at: fc.integer({ min: -1, max: SIZE }),
  count: fc.integer({ min: 1, max: 400 }),
});

test("reads in either direction equal those of a sorted array, after any additions and deletions", () => {
  fc.assert(
    fc.property(fc.nat({ max: SIZE }), fc.integer({ min: 1, max: SIZE - 1 }), fc.array(step), (size, stride, steps) => {
      const model = new Set(scattered(size, stride));
      const rows = new SortedRows(model, ascending);
      for (const { what, at, count } of steps) {
        for (let n = at; n < at + count; n++) {
          if (what === "delete" && model.delete(n)) rows.delete(n);
          if (what === "add" && !model.has(n) && model.add(n)) rows.add(n);
        }
        if (what !== "up" && what !== "down") continue;
        const isReached = (n: number) => (what === "up" ? n >= at : n <= at);
        const sorted = [...model].filter(isReached).sort(ascending);
        const read = first(rows.from(isReached, what === "down"), count);
        expect(read.join()).toBe((what === "up" ? sorted : sorted.reverse()).slice(0, count).join());
      }
      expect([...rows.from()]).toEqual([...model].sort(ascending));
      expect(rows.isEmpty).toBe(model.size === 0);
    }),
  );
});

test("the first read compares each row a few times, and the next compares none", () => {
  let compared = 0;
  const all = Array.from({ length: 100_003 }, (_, n) => (n * 7_919) % 100_003);
  const rows = new SortedRows(all, (a, b) => {
    compared += 1;
    return a - b;
  });
  const read = () =>
    first(
      rows.from((n) => n >= 60_000),
      2,
    );
  expect(read()).toEqual([60_000, 60_001]);
  expect(compared).toBeLessThan(3 * all.length);
  compared = 0;
  read();
  expect(compared).toBe(0);
});

test("ranges are read in either direction, from any point", () => {
  const tens = (start: number) => (n: number) => Math.floor(n / 10) - start / 10;
  const some = within(new SortedRows(scattered(SIZE, 17), ascending), [tens(120), tens(500), tens(2_000)]);
  expect([...some.from((n) => n >= 128)].slice(0, 4)).toEqual([128, 129, 500, 501]);
  expect([...some.from((n) => n <= 501, true)].slice(0, 4)).toEqual([501, 500, 129, 128]);
  expect([...some.from()]).toHaveLength(20);
});
