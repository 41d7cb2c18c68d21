import fc from "fast-check";
import { expect, test } from "vitest";
import { shrink } from "./shrink.ts";

const lists = fc.uniqueArray(fc.nat(99), { maxLength: 30 });

test("shrink keeps exactly the items that the failure needs", async () => {
  const cases = lists.chain((items) => fc.tuple(fc.constant(items), fc.subarray(items)));
  await fc.assert(
    fc.asyncProperty(cases, async ([items, needed]) => {
      const shrunk = await shrink(items, (candidate) => needed.every((it) => candidate.includes(it)), Infinity);
      expect(shrunk.items).toEqual(needed);
    }),
  );
});

test("shrink stays within its trial limit, and returns the last candidate that failed", async () => {
  await fc.assert(
    fc.asyncProperty(lists, fc.func(fc.boolean()), fc.nat(20), async (items, fails, trialsMax) => {
      const tried: (readonly number[])[] = [];
      const stillFails = async (candidate: readonly number[]) => {
        tried.push(candidate);
        return fails(candidate);
      };
      const shrunk = await shrink(items, stillFails, trialsMax);
      expect(shrunk).toEqual({ items: tried.findLast((it) => fails(it)) ?? items, trials: tried.length });
      expect(tried.length).toBeLessThanOrEqual(trialsMax);
    }),
  );
});

test("shrink finds one cause among 1,000 items by bisection", async () => {
  const { items, trials } = await shrink([...Array(1_000).keys()], (candidate) => candidate.includes(637), Infinity);
  expect(items).toEqual([637]);
  expect(trials).toBeLessThanOrEqual(20);
});
