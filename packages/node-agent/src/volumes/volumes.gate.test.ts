// Needs tar.
import { expect, test } from "vitest";
import { expectDisk, jobWithDisk, VolumeNode } from "../testing/volume-node.ts";
import { packDisk } from "./previous-disk.ts";

test("with migrate, the previous allocation's disk is fetched from the other node", async () => {
  using node = new VolumeNode();
  const job = jobWithDisk({ Migrate: true });
  const first = await node.ended(job);
  const second = node.runnerOf(job, 1, first.id, () => packDisk({ root: first.root, tasks: ["main"] }));
  await second.start();
  expect(node.events).not.toContain("Failed to migrate");
  expectDisk(second);
});
