import type { JobStatusesJob } from "@steppe/api-client";
import { expect, test } from "vitest";
import { countJobs, healthOf } from "./job-health.ts";

/** A job with a count of 2. Allocations are written `STATUS` or `STATUS@NODE`. */
function jobOf(Type: string, Status: string, allocations: string): JobStatusesJob {
  const Allocs = allocations.split(" ").map((text) => {
    const [ClientStatus, NodeID = "a"] = text.split("@");
    return { ClientStatus, NodeID, Group: "web", JobVersion: 0 };
  });
  return { Type, Status, Allocs, Version: 0, GroupCountSum: 2, ChildStatuses: null } as unknown as JobStatusesJob;
}

test.each([
  ["service", "running", "running running failed", "healthy"],
  ["service", "running", "running pending", "degraded"],
  ["service", "running", "failed pending", "pending"],
  ["service", "running", "lost lost", "pending"],
  ["service", "running", "unknown unknown", "unknown"],
  ["service", "running", "failed failed", "failed"],
  ["system", "running", "failed@a running@a complete@b lost@c", "healthy"],
  ["system", "running", "running@a running@b failed@c", "degraded"],
  ["batch", "dead", "failed complete complete", "complete"],
  ["batch", "dead", "complete lost", "failed"],
  ["sysbatch", "dead", "complete@a complete@b failed@c", "failed"],
])("a %s job that is %s, with the allocations %s, is %s", (type, status, allocations, health) => {
  expect(healthOf(jobOf(type, status, allocations))).toBe(health);
});

const DEPLOYING = { LatestDeployment: { IsActive: true } };

test.each([
  ["a healthy job", "service", "running running failed", {}, 1, 0],
  ["a job that deploys well", "service", "running running", DEPLOYING, 1, 0],
  ["a batch job", "batch", "running complete", {}, 1, 0],
  ["a failing job", "service", "pending failed", DEPLOYING, 0, 1],
  ["a failing batch job", "batch", "failed pending", {}, 0, 1],
  ["a blocked job", "service", "running", { ...DEPLOYING, Allocs: null }, 0, 1],
  ["a partly blocked job", "service", "running", DEPLOYING, 0, 1],
  ["a job whose new version is blocked", "service", "running running", { ...DEPLOYING, Version: 1 }, 0, 1],
  ["a periodic job", "batch", "running", { Allocs: null, ChildStatuses: [] }, 0, 0],
  ["a standby", "service", "complete", { GroupCountSum: 0 }, 0, 0],
])("how %s with the status running is counted", (_, type, allocations, more, running, notRunning) => {
  expect(countJobs([{ ...jobOf(type, "running", allocations), ...more } as JobStatusesJob])).toEqual({
    running,
    notRunning,
  });
});
