// Dynamic host volumes. Each node stores its own volumes and lists them in its registration, so the state never lists a
// volume that does not exist.
import { own } from "@steppe/model";
import type { HostVolume, Node, TaskGroup, VolumeRequest } from "@steppe/proto";
import type { AllocationView } from "../view.ts";
import { groupOf } from "./allocations.ts";

/** The node's dynamic volume of this name. Undefined if there is none, or the volume is a statically configured one. */
export function dynamicVolume(node: Node, name: string): HostVolume | undefined {
  const id = own(node.HostVolumes, name)?.ID;
  return id ? node.DynamicVolumes.find(({ ID }) => ID === id) : undefined;
}

/** The name of the volume that an allocation mounts. With `PerAlloc`, it ends in the allocation's name index. */
export function sourceOf({ Source, PerAlloc }: VolumeRequest, nameIndex: number): string {
  return PerAlloc ? `${Source}[${nameIndex}]` : Source;
}

export function isSingleWriter({ Type, AccessMode }: VolumeRequest): boolean {
  return Type === "host" && AccessMode === "single-node-single-writer";
}

/** The allocation's requests for the host volume `name`. */
export function requestsFor(allocation: AllocationView, name: string): VolumeRequest[] {
  const requests = Object.values(groupOf(allocation.Job, allocation.TaskGroup)?.Volumes ?? {});
  return requests.filter((it) => it.Type === "host" && sourceOf(it, allocation.NameIndex) === name);
}

/** Whether two allocations on a node would both write a dynamic volume that either requests as single-writer. */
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
