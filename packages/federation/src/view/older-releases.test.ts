import type { RegionServices } from "@steppe/model";
import { type JobRolloutRequest, JobRolloutResponse, RegionReportRequest } from "@steppe/proto";
import { expect, test, vi } from "vitest";
import { completeOlderReport } from "./older-releases.ts";

test.each([
  ["a region is asked once for all jobs", true, 1],
  ["an older version is asked for each", false, 3],
])("%s", async (_, knowsOthers, calls) => {
  const rollout = vi.fn(async ({ Query, JobID, Others }: JobRolloutRequest) =>
    JobRolloutResponse.create({
      Status: `${Query?.Namespace}/${JobID}`,
      Others: knowsOthers ? Others.map((Key) => ({ Key, Status: Key })) : [],
    }),
  );
  const Rollouts = ["default/a/b", "default/b", "other/c"];
  const { Progress } = await completeOlderReport(
    { jobs: { rollout } } as unknown as RegionServices,
    RegionReportRequest.create({ Rollouts }),
    { signal: new AbortController().signal, timeoutMs: 1_000 },
  );
  expect(Progress).toMatchObject(Rollouts.map((Key) => ({ Key, Status: Key })));
  expect(rollout).toHaveBeenCalledTimes(calls);
});
