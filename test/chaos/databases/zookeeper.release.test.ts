// ZooKeeper renames its epoch files without syncing their directory, which is safe on ext4 and not by POSIX.
import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "./example.ts";

const SCENARIO = join(import.meta.dirname, "zookeeper/power-loss.hcl");

test("ZooKeeper: a power loss that undoes unsynced renames prevents a restart, and the report says why", async () => {
  const { result, page } = await run(3, "-max-job-recovery", "20s", SCENARIO);
  expect(result.notes).toContainEqual(expect.stringMatching(/strict rule for names.*acceptedEpoch.*-ext4/));
  expect(page).toContain("is less than the current epoch");
});

test("ZooKeeper: a power loss with -ext4 loses no write", async () => {
  const { result } = await run(0, "-ext4", SCENARIO);
  expect(result.faults.at(-1)).toMatchObject({
    text: "power-loss job:zookeeper -ext4",
    lastWrites: [{ machine: "us/client-1" }],
  });
});
