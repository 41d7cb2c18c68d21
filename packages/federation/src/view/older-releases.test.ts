import type { RegionServices } from "@steppe/model";
import { Deployment, type JobRolloutRequest, JobRolloutResponse, RegionReportRequest } from "@steppe/proto";
import { expect, test, vi } from "vitest";
import { completeOlderReport, holdsOfOlderLog } from "./older-releases.ts";

test.each([
  ["the progress of all jobs is fetched in one request", true, 1],
  ["an older release gets one progress request per job", false, 3],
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

test("the holds that 0.2.0 recorded are read from its description", () => {
  const StatusDescription =
    'Deployment is held: region "us" was lost during its turn, it has failed in region "eu", region "ap" has reverted it';
  expect(holdsOfOlderLog(Deployment.create({ Status: "pending", StatusDescription }))).toEqual([
    { Region: "us", Reason: "lost" },
    { Region: "eu", Reason: "failed" },
    { Region: "ap", Reason: "reverted" },
  ]);
});
