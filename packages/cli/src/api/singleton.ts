// A singleton is a job that runs only in the region that holds its lease, the holder.
import type { Job } from "@steppe/api-client";
import { MILLISECOND, parseDuration } from "@steppe/model/time";

/**
 * How many lease periods to wait for a new holder. The old lease must expire first. The new lease needs the votes of a
 * majority of regions, and a region that has lost its data may have to wait again before its vote counts.
 */
const PATIENCE_LEASES = 3;

export function isSingleton({ Meta }: Partial<Pick<Job, "Meta">>): boolean {
  return Meta?.steppe_singleton === "true";
}

export function leasePatienceMs({ Meta }: Partial<Pick<Job, "Meta">>): number {
  return (PATIENCE_LEASES * (parseDuration(Meta?.steppe_failover_after ?? "30s") ?? 0)) / MILLISECOND;
}
