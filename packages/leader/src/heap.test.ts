import fc from "fast-check";
import { expect, test } from "vitest";
import { Heap } from "./heap.ts";

test("items that became invalid behind a valid one do not pile up", () => {
  let checks = 0;
  const isValid = (due: number) => {
    checks += 1;
    return due === 0;
  };
  const heap = new Heap<number>((a, b) => a < b, isValid);
  for (let due = 0; due < 100_000; due++) heap.push(due);
  expect(heap.peek()).toBe(0);
  heap.pop();
  checks = 0;
  expect(heap.peek()).toBeUndefined();
  expect(checks).toBeLessThanOrEqual(1_024);
});

test("valid items leave in order, across compactions", () => {
  const dues = fc.sample(fc.nat(), { numRuns: 5_000 });
  const isValid = (due: number) => due % 3 === 0;
  const heap = new Heap<number>((a, b) => a < b, isValid);
  for (const due of dues) heap.push(due);
  const left = [];
  for (; heap.peek() !== undefined; heap.pop()) left.push(heap.peek());
  expect(left).toEqual(dues.filter(isValid).sort((a, b) => a - b));
});
