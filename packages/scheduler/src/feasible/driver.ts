import { FENCING_DRIVERS, own } from "@steppe/model";
import type { Job, Node, TaskGroup } from "@steppe/proto";
import type { Check } from "./check.ts";

/**
 * Checks that every driver the group needs is detected and healthy. Runs for each node, because the computed class does
 * not include driver health.
 */
export function driverCheck(group: TaskGroup): Check {
  const drivers = driversOf(group);
  return {
    reason: "missing drivers",
    byClass: false,
    accepts: (node) => drivers.every((driver) => hasDriver(node, driver)),
  };
}

/** Checks that the node does not keep a driver only for the allocations that it already has. */
export function enabledDriverCheck(group: TaskGroup): Check {
  const attributes = driversOf(group).map((driver) => `driver.${driver}.disabled`);
  return {
    reason: "missing drivers",
    byClass: false,
    accepts: (node) => attributes.every((name) => own(node.Attributes, name) === undefined),
  };
}

/** Checks that the node can stop a singleton's tasks at the lease's deadline, even if the node agent is down. */
export function fencingCheck(group: TaskGroup): Check {
  const drivers = fencedDriversOf(group);
  return {
    reason: "node agent cannot enforce a singleton's lease with this driver",
    byClass: true,
    accepts: (node) => drivers.every((driver) => own(node.Attributes, FENCING_DRIVERS)?.split(",").includes(driver)),
  };
}

/** A Java task with an image runs in a container. */
export function fencedDriversOf({ Tasks }: TaskGroup): string[] {
  return Tasks.map(({ Driver, Config }) => (Driver === "java" && Config?.image !== undefined ? "docker" : Driver));
}

export function driversOf(group: Job["TaskGroups"][number]): string[] {
  return [...new Set(group.Tasks.map((task) => task.Driver))];
}

/** Falls back to the `driver.<name>` attribute, which is all that old agents report. */
function hasDriver(node: Node, driver: string): boolean {
  const info = own(node.Drivers, driver);
  if (info !== undefined) return info.Detected && info.Healthy;
  return isTrue(node.Attributes[`driver.${driver}`]);
}

/** Accepts the same spellings of true as Go's strconv.ParseBool. */
function isTrue(text: string | undefined): boolean {
  return text !== undefined && ["1", "t", "T", "TRUE", "true", "True"].includes(text);
}
