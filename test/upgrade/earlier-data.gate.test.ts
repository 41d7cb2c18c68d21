// The data of every release opens whole, and so does an operator's snapshot of its embedded log.
// Catches: a format that is not read, or is read or raised with a loss.
import { join } from "node:path";
import { silentLogger as logger } from "@steppe/model";
import { describe, expect, test } from "vitest";
import { AllocationStore } from "../../packages/node-agent/src/alloc/store.ts";
import {
  expectRecords,
  expectRestore,
  expectSameCluster,
  expectTasks,
  expectWrites,
  open,
  type RAISE_STEPS,
} from "./earlier-data.ts";
import { RELEASES } from "./releases.ts";
import { Site } from "./site.ts";
import { formsOf, unpack } from "./stored-region.ts";

/** These servers are also killed in the middle of the raise. The release tests kill each one at each step. */
const KILLED_AT: Record<string, (typeof RAISE_STEPS)[number]> = {
  "5c748c9 embedded": "raised the log version",
  "cb24cca journal without its log": "raising the log version",
  "dd68c69a three": "raised the log version",
};

describe.each(RELEASES)("the data of %s", (release) => {
  test.each(formsOf(release))("opens whole (%s), and takes writes", async (form) => {
    const killedAt = KILLED_AT[`${release} ${form}`];
    await using region = await open(release, form, killedAt);
    await expectRecords(region, release, form);
    await expectWrites(region, release);
    if (form === "three" || killedAt !== undefined) await expectTasks(region, release);
    if (form === "three") await expectSameCluster(region);
    if (form === "embedded") await expectRestore(region, release);
  });
});

test("a node's allocations that cb24cca stored open intact", async () => {
  await using site = new Site();
  const store = new AllocationStore(join(unpack("cb24cca", "node", site.folder), "client"), logger);
  const found = store.readAll(logger).map(({ job, snapshot }) => `${job.ID} ${snapshot.tasks.task?.state.State}`);
  store.close();
  expect(found.sort()).toEqual(["after running", "before running"]);
});
