import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { createStepClock, settle } from "../testing/step-clock.ts";
import { diskUse, keepDiskFree } from "./full-disk.ts";

test("on a full disk, the oldest ended allocations are deleted until there is room or none is left", async () => {
  const clock = createStepClock();
  const closing = new AbortController();
  const ended = [30, 10, 10];
  let [used, inodes] = [85, 10];
  const removeOldest = async () => {
    const freed = ended.shift();
    used -= freed ?? 0;
    return freed !== undefined;
  };
  const limits = { everyMs: 1000, usedMax: 80, inodesMax: 70 };
  const done = keepDiskFree(limits, () => ({ used, inodes }), removeOldest, clock, closing.signal);
  await settle();
  expect(used).toBe(85);
  await clock.advance(1000);
  expect([used, ended.length]).toEqual([55, 2]);
  inodes = 71;
  await clock.advance(1000);
  expect(ended).toEqual([]);
  closing.abort();
  await done;
});

test("disk and inode usage are percentages", () => {
  const { used, inodes } = diskUse(tmpdir());
  expect(used).toBeGreaterThan(0);
  expect(Math.max(used, inodes)).toBeLessThanOrEqual(100);
});
