import { expect, test } from "vitest";
import { ReadLeases } from "./read-leases.ts";

const LONG_AGO = Number.NEGATIVE_INFINITY;
const BOTH = ["a", "b"];

test.each([0, 300, 10_000])("the holder's lease ends before the grantor's if the request takes %i ms", (delayMs) => {
  const [holder, grantor] = [new ReadLeases(LONG_AGO), new ReadLeases(LONG_AGO)];
  expect(grantor.grant(delayMs)).toBe(true);
  holder.received("a", 0, BOTH);
  expect(holder.areHeld(["a"], 1)).toBe(true);
  // Even on a clock that is 5 % slower.
  expect(holder.areHeld(["a"], 0.95 * grantor.grantedUntilMs)).toBe(false);
});

test("read leases are held only while every node has granted one", () => {
  const holder = new ReadLeases(LONG_AGO);
  holder.received("a", 0, BOTH);
  expect(holder.areHeld(["a", "b"], 1)).toBe(false);
  holder.received("b", 400, BOTH);
  expect([499, 500].map((nowMs) => holder.areHeld(["a", "b"], nowMs))).toEqual([true, false]);
});

test("read leases are not held while two other replicas cannot reach each other", () => {
  const holder = new ReadLeases(LONG_AGO);
  holder.received("a", 0, ["a", "b", "c"]);
  holder.received("b", 0, ["a", "b", "c"]);
  holder.received("c", 0, ["a", "c"]);
  expect([holder.areHeld(["a", "b", "c"], 1), holder.areHeld(["a", "c"], 1)]).toEqual([false, true]);
});

test("no read lease is granted for 5 s after an election was started", () => {
  const grantor = new ReadLeases(LONG_AGO);
  grantor.startedElection(1000);
  expect([grantor.grant(5999), grantor.grant(6000)]).toEqual([false, true]);
});

test("a new process assumes that its predecessor has just granted a lease, or started an election", () => {
  const grantor = new ReadLeases(1000);
  expect(grantor.grantedUntilMs).toBeGreaterThan(1500);
  expect([grantor.grant(5999), grantor.grant(6000)]).toEqual([false, true]);
});
