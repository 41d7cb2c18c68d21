// The data of every release opens whole. Catches: a format that is not read, or is read or raised with a loss.
import { join } from "node:path";
import { silentLogger as logger } from "@steppe/model";
import { expect, test } from "vitest";
import { AllocationStore } from "../../packages/node-agent/src/alloc/store.ts";
import { expectRecords, expectSameCluster, expectTasks, expectWrites, open, setWorkers } from "./earlier-data.ts";
import { PREVIOUS, RELEASES } from "./releases.ts";
import { Site } from "./site.ts";
import { restoreSnapshot, unpack } from "./stored-region.ts";

test.each(RELEASES)("the embedded log and an operator's snapshot of %s open, and take writes", async (release) => {
  await using region = await open(release, "embedded");
  await expectRecords(region, release, "embedded");
  await expectWrites(region, release);

  await setWorkers(region, 0);
  await restoreSnapshot(release, region.servers[0]);
  await expectRecords(region, release, "snapshot");
  await expectWrites(region, release);
});

// All releases have the same format of the journal.
test.each(["5c748c9", PREVIOUS] as const)(
  "the journal of %s opens with its log in NATS, and takes writes",
  async (release) => {
    await using region = await open(release, "journal");
    await expectRecords(region, release, "journal");
    await expectWrites(region, release);
  },
);

test.each([
  ["5c748c9", "embedded", "raised the log version"],
  ["cb24cca", "journal without its log", "raising the log version"],
  ["dd68c69a", "three", "raised the log version"],
] as const)("the data of %s (%s) survives a kill at `%s`, and its jobs run", async (release, form, step) => {
  await using region = await open(release, form, step);
  await expectRecords(region, release, form);
  await expectWrites(region, release);
  await expectTasks(region, release);
  if (form === "three") await expectSameCluster(region);
});

test("a node's allocations that cb24cca stored open intact", async () => {
  await using site = new Site();
  const store = new AllocationStore(join(unpack("cb24cca", "node", site.folder), "client"), logger);
  const found = store.readAll(logger).map(({ job, snapshot }) => `${job.ID} ${snapshot.tasks.task?.state.State}`);
  store.close();
  expect(found.sort()).toEqual(["after running", "before running"]);
});
