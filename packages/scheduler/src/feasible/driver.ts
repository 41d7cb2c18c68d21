import { FENCING_DRIVERS, own } from "@steppe/model";
import type { Job, Node, TaskGroup } from "@steppe/proto";
import type { Check } from "./check.ts";

/**
 * Every driver that a task of the group needs is there and healthy. Not by class: the computed
 * class does not know of health.
 */
export function driverCheck(group: TaskGroup): Check {
  const drivers = driversOf(group);
  return {
    reason: "missing drivers",
    byClass: false,
    accepts: (node) => drivers.every((driver) => hasDriver(node, driver)),
  };
}

/** A singleton runs only where its tasks end at the lease's deadline, even without the node's agent. */
export function fencingCheck({ Tasks }: TaskGroup): Check {
  const drivers = Tasks.map(({ Driver, Config }) =>
    Driver === "java" && Config?.image !== undefined ? "docker" : Driver,
  );
  return {
    reason: "node agent cannot enforce a singleton's lease with this driver, or runs an older release",
    byClass: true,
    accepts: (node) => drivers.every((driver) => own(node.Attributes, FENCING_DRIVERS)?.split(",").includes(driver)),
  };
}

export function driversOf(group: Job["TaskGroups"][number]): string[] {
  return [...new Set(group.Tasks.map((task) => task.Driver))];
}

/** Old agents tell of a driver only by an attribute. */
function hasDriver(node: Node, driver: string): boolean {
  const info = own(node.Drivers, driver);
  if (info !== undefined) return info.Detected && info.Healthy;
  return isTrue(node.Attributes[`driver.${driver}`]);
}

/** As Go's strconv.ParseBool takes it. */
function isTrue(text: string | undefined): boolean {
  return text !== undefined && ["1", "t", "T", "TRUE", "true", "True"].includes(text);
}
