import type { JobStatus } from "@steppe/api-client";
import { expect, test } from "vitest";
import { healthOf } from "./job-health.ts";

/** A job with a count of 2. Allocations are written `STATUS` or `STATUS@NODE`. */
function jobOf(Type: string, Status: string, allocations: string): JobStatus {
  const Allocs = allocations.split(" ").map((text) => {
    const [ClientStatus, NodeID = "a"] = text.split("@");
    return { ClientStatus, NodeID, Group: "web", JobVersion: 0 };
  });
  return { Type, Status, Allocs, Version: 0, GroupCountSum: 2, ChildStatuses: null } as unknown as JobStatus;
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
