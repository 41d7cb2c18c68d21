import { singletonPolicyOf } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";
import type { Check } from "./check.ts";
import { deviceChecks } from "./device.ts";
import { driverCheck, fencedDriversOf, fencingCheck } from "./driver.ts";
import { networkChecks } from "./network.ts";
import { volumeChecks } from "./volume.ts";

/** A group's feasibility checks other than its constraints. */
export function groupChecks(group: TaskGroup, job: Job): Check[] {
  const fencing = singletonPolicyOf(job) === undefined ? [] : [fencingCheck(group)];
  return [
    driverCheck(group),
    ...fencing,
    ...deviceChecks(group),
    ...networkChecks(group),
    ...volumeChecks(group, job.Namespace),
  ];
}

/** The inputs of `groupChecks` besides the drivers, for the key of the verdict cache. */
export function describeNeeds(group: TaskGroup, job: Job): unknown {
  const { Networks, Volumes, Tasks } = group;
  const devices = Tasks.flatMap((task) => task.Resources?.Devices ?? []);
  return [
    Networks,
    Volumes,
    devices,
    Object.keys(Volumes).length > 0 && job.Namespace,
    singletonPolicyOf(job) !== undefined && fencedDriversOf(group),
  ];
}
