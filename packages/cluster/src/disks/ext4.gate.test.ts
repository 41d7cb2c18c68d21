// Compares the lossy disk with real ext4. Needs root and a loop device.
import { expect, test } from "vitest";
import { compareWithExt4, remainsIn, remainsOnLossyDisk } from "./testing/compare.ts";
import { Ext4 } from "./testing/ext4.ts";
import type { Step } from "./testing/sequence.ts";
import { UnmountedDisk } from "./testing/unmounted-disk.ts";

const SYNCED_FILE: readonly Step[] = [
  { call: "mkdir", path: "a", id: 1 },
  { call: "create", path: "a/a", id: 2 },
  { call: "fsync", path: "a/a" },
];
const RENAME: Step = { call: "rename", path: "a/a", to: "a/b" };
const OTHER_SYNC: readonly Step[] = [
  { call: "create", path: "c", id: 3 },
  { call: "fdatasync", path: "c" },
];

test("lossy disk: generated sequences keep what was synced, and can lose what ext4 lost", () => {
  using ext4 = new Ext4();
  const comparisons = Array.from({ length: 20 }, (_, n) => compareWithExt4(ext4, n + 1));
  expect(comparisons).toContainEqual({
    ext4LostNames: true,
    ext4LostData: true,
    strictHasSameNames: false,
    optionHasSameNames: true,
  });
});

test.for<[string, Step[]]>([
  ["fdatasync does not keep the file's rename", [RENAME, { call: "fdatasync", path: "a/b" }]],
  [
    "fsync of an unchanged file does not keep its directory's rename",
    [
      { call: "rename", path: "a", to: "b" },
      { call: "fsync", path: "b/a" },
    ],
  ],
])("lossy disk: as on ext4, %s", ([, later]) => {
  using ext4 = new Ext4();
  const steps = [...SYNCED_FILE, ...later];
  for (const { names } of [remainsIn(ext4.afterPowerLoss(steps)), remainsOnLossyDisk(steps, {})])
    expect(Object.fromEntries(names)).toEqual({ "0/a": 1, "1/a": 2 });
});

test.for([
  { order: "before", later: [RENAME, ...OTHER_SYNC], isKept: true },
  { order: "after", later: [...OTHER_SYNC, RENAME], isKept: false },
])("lossy disk: a power loss reports whether ext4 keeps a rename $order another sync", ({ later, isKept }) => {
  using ext4 = new Ext4();
  using lossy = new UnmountedDisk();
  const steps = [...SYNCED_FILE, ...later];
  for (const step of steps) lossy.play(step);

  const damage = lossy.disk.losePower();

  expect(damage.map(({ effect, isKeptByExt4 = false }) => [effect, isKeptByExt4])).toEqual([["lost rename", isKept]]);
  expect(remainsIn(ext4.afterPowerLoss(steps)).names.has("1/b")).toBe(isKept);
});
