import type { TaskGroup } from "@steppe/proto";
import type { Check } from "./check.ts";
import { deviceChecks } from "./device.ts";
import { driverCheck } from "./driver.ts";
import { networkChecks } from "./network.ts";
import { volumeChecks } from "./volume.ts";

/** What a group needs of a node besides its constraints. */
export function groupChecks(group: TaskGroup, namespace: string): Check[] {
  return [driverCheck(group), ...deviceChecks(group), ...networkChecks(group), ...volumeChecks(group, namespace)];
}

/** Tells apart groups with other checks. */
export function describeNeeds({ Networks, Volumes, Tasks }: TaskGroup, namespace: string): unknown {
  const devices = Tasks.flatMap((task) => task.Resources?.Devices ?? []);
  return [Networks, Volumes, devices, Object.keys(Volumes).length > 0 && namespace];
}
