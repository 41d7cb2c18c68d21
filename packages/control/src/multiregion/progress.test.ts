import type { RegionServices } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { type JobRolloutRequest, JobRolloutResponse } from "@steppe/proto";
import { expect, test, vi } from "vitest";
import { TestCluster } from "../testing/cluster.ts";
import { askProgress } from "./progress.ts";

test.each([
  ["a region is asked once for all jobs", true, 1],
  ["an older version is asked for each", false, 3],
])("%s", async (_, knowsOthers, calls) => {
  const rollout = vi.fn(async ({ JobID, Others }: JobRolloutRequest) =>
    JobRolloutResponse.create({
      Status: `default/${JobID}`,
      Others: knowsOthers ? Others.map((Key) => ({ Key, Status: Key })) : [],
    }),
  );
  const needs = {
    logger: new TestCluster().client.logger,
    route: () => ({ jobs: { rollout } }) as unknown as RegionServices,
  };
  const jobs = ["a", "b", "c"].map((ID) => ({ job: mockJob({ ID }), key: `default/${ID}` }));
  const answers = await askProgress(needs, "eu", jobs, new AbortController().signal);
  for (const { key } of jobs) expect(answers?.get(key)?.Status).toBe(key);
  expect(rollout).toHaveBeenCalledTimes(calls);
});
