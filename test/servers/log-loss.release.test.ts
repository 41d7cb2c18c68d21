// Acknowledged writes survive NATS nodes that lose their disks, and a stream that is restored from an old backup.
// Catches: serving from a log that lacks applied entries, and an index that goes back.

import { rm } from "node:fs/promises";
import type { ClusterProcess } from "@steppe/cluster";
import { expect, test } from "vitest";
import {
  evaluated,
  expectJobs,
  killNats,
  numbered,
  register,
  startNats,
  startRegion,
  storeOf,
} from "../support/acknowledged.ts";
import { backUp, goBack } from "./nats-backup.ts";

test("no write is lost and no index goes back when one NATS node, then all three, lose their data (3 servers)", async () => {
  await using cluster = await startRegion(3);
  const region = cluster.region("us");
  const { nats, servers } = region;
  const first = numbered("first", 20);
  let index = await register(servers, first);

  await killNats(region);
  await rm(storeOf(cluster, nats[0] as ClusterProcess), { recursive: true });
  await startNats(region);
  await expectJobs(servers, first, index);
  const second = numbered("second", 20);
  index = await register(servers, second);

  await killNats(region);
  await Promise.all(nats.map((node) => rm(storeOf(cluster, node), { recursive: true })));
  await startNats(region);
  await expectJobs(servers, [...first, ...second], index);
  const third = numbered("third", 3);
  expect(await register(servers, third)).toBeGreaterThan(index);
  await evaluated(region, "third-0");
  await expectJobs(servers, [...first, ...second, ...third], index);
});

test("the journals restore the writes that a stream from an old backup lacks (3 servers, 1 NATS node)", async () => {
  await using cluster = await startRegion(1);
  const region = cluster.region("us");
  const { servers } = region;
  const before = numbered("before", 10);
  await register(servers, before);
  await backUp(cluster);
  const after = numbered("after", 10);
  const index = await register(servers, after);

  await goBack(cluster);
  await expectJobs(servers, [...before, ...after], index);
  expect(await register(servers, ["later"])).toBeGreaterThan(index);
  await evaluated(region, "later");
});
