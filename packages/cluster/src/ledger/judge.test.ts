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
  ["an overwritten job", [{}, { index: 20 }], SAME, { a: [10, 20] }, "confirmed confirmed"],
  ["a rolled-back job", [{}, { index: 20 }], REBUILT, { a: [10, 10] }, "confirmed lost"],
  ["a job wiped after it was confirmed", [{ verdict: "confirmed" }], EMPTY, {}, "lost"],
  ["a job wiped before its log tag was read", [{ log: undefined }], EMPTY, {}, "lost"],
  ["a job wiped and rewritten at the same index", [{}, { log: EMPTY }], EMPTY, { a: [10, 10] }, "lost confirmed"],
  ["a job wiped and restored from a backup", [{ verdict: "lost" }], REBUILT, { a: [10, 10] }, "confirmed"],
  ["a job wiped, then purged", [{}, { ...PURGE, log: EMPTY }], EMPTY, {}, "lost confirmed"],
  ["a job purged, wiped and recreated", [{}, PURGE], EMPTY, { a: [5, 5] }, "confirmed confirmed"],
  ["a job whose queue was wiped", [{ index: 0, mayBeUndelivered: true }], SAME, { a: [5, 5] }, "unchecked"],
  ["a job purged, then wiped", [{}, PURGE], EMPTY, {}, "confirmed confirmed"],
  ["a purged job that reappears", [{}, PURGE], REBUILT, { a: [10, 10] }, "confirmed lost"],
  ["a job purged, rewritten and wiped", [PURGE, { index: 30 }], EMPTY, {}, "confirmed lost"],
  ["a garbage-collected job", [{ isCollectable: true }], SAME, {}, "confirmed"],
  ["a job either garbage-collected or rolled back", [{ isCollectable: true }], REBUILT, {}, "unchecked"],
  ["a job that is gone without a recorded deletion", [{}], SAME, {}, "unchecked"],
  ["a job whose index is ahead of its table", [{ index: 200 }], SAME, {}, "lost"],
  ["a test variable that is gone", [{ kind: "probe" }], SAME, {}, "lost"],
  ["a deleted test variable after a wipe", [RETIRED], EMPTY, {}, "lost"],
  ["a deleted test variable after a rebuild", [RETIRED], REBUILT, {}, "unchecked"],
  [
    "a deleted test variable and a later job that survived a rebuild",
    [RETIRED, { index: 20 }],
    REBUILT,
    { a: [20, 20] },
    "confirmed confirmed",
  ],
])("the ledger judges the writes to %s", (_, writes, log, jobs, verdicts) => {
  const entries = writes.map((write, n) => ({ ...WRITE, id: n + 1, ...write }));
  const objects = new Map(
    Object.entries(jobs).map(([name, [createIndex, modifyIndex]]) => [
      keyOf({ ...WRITE, name }),
      { createIndex, modifyIndex },
    ]),
  );
  expect(judge(entries, { log, objects, jobsIndex: 100, variablesIndex: 100 }).join(" ")).toBe(verdicts);
});
