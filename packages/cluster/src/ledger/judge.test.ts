import { expect, test } from "vitest";
import { type Entry, keyOf } from "./entries.ts";
import { judge } from "./judge.ts";

const [SAME, REBUILT, EMPTY] = ["nats/0/1/a", "nats/1/2/b", "nats/0/3/c"];
const WRITE: Entry = {
  id: 0,
  kind: "job",
  namespace: "default",
  name: "a",
  region: "eu",
  time: "",
  count: 1,
  index: 10,
  log: SAME,
};
const PURGE: Partial<Entry> = { index: 20, deletes: true };
const RETIRED: Partial<Entry> = { kind: "probe", isRetired: true };

test.each<[string, Partial<Entry>[], log: string, jobs: Record<string, [number, number]>, verdicts: string]>([
  ["overwritten", [{}, { index: 20 }], SAME, { a: [10, 20] }, "confirmed confirmed"],
  ["rolled back", [{}, { index: 20 }], REBUILT, { a: [10, 10] }, "confirmed lost"],
  ["wiped after it was confirmed", [{ verdict: "confirmed" }], EMPTY, {}, "lost"],
  ["wiped before its log was read", [{ log: undefined }], EMPTY, {}, "lost"],
  ["wiped, and written again at the same index", [{}, { log: EMPTY }], EMPTY, { a: [10, 10] }, "lost confirmed"],
  ["wiped, and restored from a backup", [{ verdict: "lost" }], REBUILT, { a: [10, 10] }, "confirmed"],
  ["wiped, then deleted", [{}, { ...PURGE, log: EMPTY }], EMPTY, {}, "lost confirmed"],
  ["purged and wiped, with a new namesake", [{}, PURGE], EMPTY, { a: [5, 5] }, "confirmed confirmed"],
  ["queued in a region that was wiped", [{ index: 0, mayBeUndelivered: true }], SAME, { a: [5, 5] }, "unchecked"],
  ["purged, then wiped", [{}, PURGE], EMPTY, {}, "confirmed confirmed"],
  ["purged, and back again", [{}, PURGE], REBUILT, { a: [10, 10] }, "confirmed lost"],
  ["purged, written again, and wiped", [PURGE, { index: 30 }], EMPTY, {}, "confirmed lost"],
  ["collected", [{ isCollectable: true }], SAME, {}, "confirmed"],
  ["collected or rolled back", [{ isCollectable: true }], REBUILT, {}, "unchecked"],
  ["gone without a deletion that was seen", [{}], SAME, {}, "unchecked"],
  ["newer than its table", [{ index: 200 }], SAME, {}, "lost"],
  ["a test variable that is gone", [{ kind: "probe" }], SAME, {}, "lost"],
  ["a deleted test variable after a wipe", [RETIRED], EMPTY, {}, "lost"],
  ["a deleted test variable after a rebuild", [RETIRED], REBUILT, {}, "unchecked"],
  ["the same before a write that survived", [RETIRED, { index: 20 }], REBUILT, { a: [20, 20] }, "confirmed confirmed"],
])("%s", (_, writes, log, jobs, verdicts) => {
  const entries = writes.map((write, n) => ({ ...WRITE, id: n + 1, ...write }));
  const objects = new Map(
    Object.entries(jobs).map(([name, [createIndex, modifyIndex]]) => [
      keyOf({ ...WRITE, name }),
      { createIndex, modifyIndex },
    ]),
  );
  expect(judge(entries, { log, objects, jobsIndex: 100, variablesIndex: 100 }).join(" ")).toBe(verdicts);
});
