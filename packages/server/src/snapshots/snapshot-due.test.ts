import { expect, test } from "vitest";
import { behind, isSnapshotDue, isUrgent } from "./snapshot-due.ts";

const LIMITS = { snapshotEntries: 100, snapshotBytes: 6_400, snapshotAgeMs: 1_000 };

test.each([
  ["not due without new entries", { entries: 0, ageMs: 5_000 }, false],
  ["not due below all limits", {}, false],
  ["due at the entry limit", { entries: 100 }, true],
  ["due at the age limit", { ageMs: 1_000 }, true],
  ["due at the byte limit", { bytes: 6_400 }, true],
  ["not due at the byte limit during a burst", { bytes: 6_400, bytesOfPeriod: 101 }, false],
  ["due at twice the byte limit during a burst", { bytes: 12_800, bytesOfPeriod: 101 }, true],
])("a snapshot is %s", (_, since, due) => {
  expect(isSnapshotDue({ entries: 1, bytes: 10, bytesOfPeriod: 10, ageMs: 10, ...since }, LIMITS)).toBe(due);
});

test.each([
  ["not urgent after a burst", { entries: 299, bytes: 12_800 }, false],
  ["urgent at three times the entry limit", { entries: 300, bytes: 0 }, true],
  ["urgent at three times the byte limit", { entries: 1, bytes: 19_200 }, true],
])("a snapshot is %s: %j", (_, since, urgent) => {
  expect(isUrgent(since, LIMITS)).toBe(urgent);
});

test.each([
  ["a small snapshot are unchanged", 6_400, LIMITS],
  ["a large snapshot scale with its size", 19_200, { ...LIMITS, snapshotEntries: 300, snapshotBytes: 19_200 }],
])("the limits after %s", (_, bytes, limits) => {
  expect(behind(bytes, LIMITS)).toEqual(limits);
});
