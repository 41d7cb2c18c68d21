// Dynamic host volumes. Each is kept by its node and comes with the node's registration, so the state can never list one
// that does not exist.
import { own } from "@steppe/model";
import type { HostVolume, Node, TaskGroup, VolumeRequest } from "@steppe/proto";
import type { AllocationView } from "../view.ts";
import { groupOf } from "./allocations.ts";

/** Undefined for a volume of the node's configuration, too. */
export function dynamicVolume(node: Node, name: string): HostVolume | undefined {
  const id = own(node.HostVolumes, name)?.ID;
  return id ? node.DynamicVolumes.find(({ ID }) => ID === id) : undefined;
}

/** The source of one allocation where each has its own. */
export function sourceOf({ Source, PerAlloc }: VolumeRequest, nameIndex: number): string {
  return PerAlloc ? `${Source}[${nameIndex}]` : Source;
}

export function isSingleWriter({ Type, AccessMode }: VolumeRequest): boolean {
  return Type === "host" && AccessMode === "single-node-single-writer";
}

/** What an allocation asks of the volume of this name. */
export function requestsFor(allocation: AllocationView, name: string): VolumeRequest[] {
  const requests = Object.values(groupOf(allocation.Job, allocation.TaskGroup)?.Volumes ?? {});
  return requests.filter((it) => it.Type === "host" && sourceOf(it, allocation.NameIndex) === name);
}

/** Whether two allocations of a node would share a dynamic volume that one of them must be the only writer of. */
export function writersConflict(node: Node, one: VolumeUser, other: VolumeUser): boolean {
  const written = ({ group, nameIndex }: VolumeUser) =>
    Object.values(group.Volumes).flatMap((it) => (it.ReadOnly ? [] : { it, name: sourceOf(it, nameIndex) }));
  return written(one).some(
    (a) =>
      dynamicVolume(node, a.name) !== undefined &&
      written(other).some((b) => a.name === b.name && (isSingleWriter(a.it) || isSingleWriter(b.it))),
  );
}

export interface VolumeUser {
  readonly group: Pick<TaskGroup, "Volumes">;
  readonly nameIndex: number;
}

export function volumeUserOf(allocation: AllocationView): VolumeUser {
  return { group: groupOf(allocation.Job, allocation.TaskGroup) ?? { Volumes: {} }, nameIndex: allocation.NameIndex };
}
