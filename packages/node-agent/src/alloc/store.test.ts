import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Job, TaskGroup } from "@steppe/proto";
import { afterEach, beforeEach, expect, test } from "vitest";
import { assignedTo, jobOf, silent } from "../testing/fixtures.ts";
import { AllocationStore } from "./store.ts";

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-store-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

const open = () => new AllocationStore(dir, silent);

test("allocation store: each allocation stores only its own group of the job", () => {
  const groups = Array.from({ length: 300 }, (_, i) =>
    TaskGroup.create({ Name: `g${i}`, Meta: { k: "v".repeat(100) } }),
  );
  const job = { ...jobOf([{}]), TaskGroups: groups };
  const store = open();
  for (const [i, group] of groups.entries()) {
    store.writeJob(assignedTo(job, i).ID, job, group);
    store.write({ assigned: assignedTo(job, i, { TaskGroup: group.Name }), tasks: {} });
  }
  store.close();
  const bytes = readdirSync(dir).reduce((sum, name) => sum + statSync(join(dir, name)).size, 0);
  expect(bytes).toBeLessThan(1e6);
  const again = open();
  const found = again
    .readAll(silent)
    .map(({ snapshot, job }) => [snapshot.assigned.TaskGroup, job.TaskGroups[0]?.Name]);
  again.close();
  expect(found).toHaveLength(300);
  expect(found.every(([wanted, kept]) => wanted === kept)).toBe(true);
});

test("allocation store: the files of earlier releases are imported", () => {
  const job = jobOf([{}]);
  const assigned = assignedTo(job);
  const before = join(dir, "allocations");
  mkdirSync(before);
  writeFileSync(join(before, `${assigned.ID}.json`), JSON.stringify({ assigned, tasks: {} }));
  writeFileSync(join(before, `${assigned.ID}.job`), Buffer.from(Job.encode(job).finish()).toString("base64"));
  open().close();
  const store = open();
  expect(store.readAll(silent)).toMatchObject([{ snapshot: { assigned: { ID: assigned.ID } }, job: { ID: job.ID } }]);
  store.close();
});

test("allocation store: a damaged database is renamed, and a new one is created", () => {
  writeFileSync(join(dir, "allocations.db"), "no database at all".repeat(500));
  const store = open();
  expect(store.readAll(silent)).toEqual([]);
  store.close();
  expect(readdirSync(dir)).toContain("allocations.db.damaged");
});
