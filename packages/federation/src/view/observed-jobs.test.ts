import { JobReport } from "@steppe/proto";
import { jobKey } from "@steppe/state";
import { expect, test } from "vitest";
import { ObservedJobs } from "./observed-jobs.ts";

test.each([
  ["an extra that it lacked does not count against its own instances", 3, 0],
  ["an instance of its own that it lacked still counts", 2, 1],
])("when a region drops its extras, %s", (_, healthyBefore, shortfall) => {
  const jobs = new ObservedJobs();
  const observe = (Wanted: number, Healthy: number, nowMs: number) => {
    const Groups = [{ Name: "web", Own: 3, Wanted, Healthy }];
    jobs.observe([JobReport.create({ Namespace: "default", JobID: "shop", Groups })], false, nowMs);
  };
  observe(4, healthyBefore, 0);
  observe(3, 2, 10_000);

  expect(jobs.get(jobKey("default", "shop"))?.shortfall("web", 5_000)).toBe(shortfall);
});

test("covers are timed from their last change, which includes their end", () => {
  const jobs = new ObservedJobs();
  const ages = [[], ["eu"], ["eu"], [], []].map((Covers, n) => {
    jobs.observe([JobReport.create({ Namespace: "default", JobID: "shop", Covers })], false, n * 1000);
    return jobs.get(jobKey("default", "shop"))?.sameCoversForMs;
  });

  expect(ages).toEqual([undefined, 0, 1000, 0, 1000]);
});
