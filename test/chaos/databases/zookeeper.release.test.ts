// ZooKeeper renames its epoch files without syncing their directory, which is safe on ext4 and not by POSIX.
import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "./example.ts";

const SCENARIO = join(import.meta.dirname, "zookeeper/power-loss.hcl");

test("ZooKeeper: under the strict rule for names it does not start again, and the report names the rule", async () => {
  const { result, page } = await run(3, "-max-job-recovery", "20s", SCENARIO);
  expect(result.notes).toContainEqual(expect.stringMatching(/strict rule for names.*acceptedEpoch.*-ext4/));
  expect(page).toContain("is less than the current epoch");
});

test("ZooKeeper: under ext4's rule it keeps every write", async () => {
  const { result } = await run(0, "-ext4", SCENARIO);
  expect(result.faults[1]).toMatchObject({
    text: "power-loss job:zookeeper -ext4",
    lastWrites: [{ machine: "us/client-1" }],
  });
});
