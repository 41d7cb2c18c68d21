import { expect, test } from "vitest";
import { LogTail } from "./log-tail.ts";

test.each([
  { bytes: 1_000, kept: 1_000 },
  { bytes: 2 ** 19, kept: 128 },
])("of entries of $bytes bytes, the log keeps $kept before a snapshot", ({ bytes, kept }) => {
  const tail = new LogTail();
  for (let index = 1; index <= 2_000; index++) tail.add(index, bytes);
  expect(2_000 - tail.before).toBe(kept);
});
