import { own } from "@steppe/model";
import type { Node, TaskGroup, VolumeRequest } from "@steppe/proto";
import { dynamicVolume } from "@steppe/state";
import type { Check } from "./check.ts";

export const MISSING_VOLUMES = "missing compatible host volumes";
const READER = "single-node-reader-only";
const WRITER = "single-node-writer";

/** Checks that a node has the group's host volumes. A request for a CSI volume rejects every node. */
export function volumeChecks(group: TaskGroup, namespace: string): Check[] {
  const requests = Object.values(group.Volumes);
  const host = requests.filter(({ Type }) => Type === "host");
  const csi = requests.some(({ Type }) => Type === "csi");
  return [...(host.length > 0 ? [hostVolumeCheck(host, namespace)] : []), ...(csi ? [NO_CSI] : [])];
}

/** Runs for each node, because the computed class does not include volumes. */
function hostVolumeCheck(requests: readonly VolumeRequest[], namespace: string): Check {
  return {
    reason: MISSING_VOLUMES,
    byClass: false,
    accepts: (node) =>
      requests.every((it) => (it.PerAlloc ? hasAnyOf(it, node, namespace) : hasVolume(it, it.Source, node, namespace))),
  };
}

const NO_CSI: Check = {
  reason: "CSI volumes are not supported by this version",
  byClass: true,
  accepts: () => false,
};

/** Whether the node has the volume and allows the requested access. A dynamic volume serves only its own namespace. */
export function hasVolume(request: VolumeRequest, name: string, node: Node, namespace: string): boolean {
  const [volume, dynamic] = [own(node.HostVolumes, name), dynamicVolume(node, name)];
  if (dynamic === undefined) return volume !== undefined && (request.ReadOnly || !volume.ReadOnly);
  const access = request.AccessMode || (request.ReadOnly ? READER : WRITER);
  const attachment = request.AttachmentMode || "file-system";
  if (dynamic.Namespace !== namespace || access === (request.ReadOnly ? WRITER : READER)) return false;
  return dynamic.RequestedCapabilities.some((it) => it.AccessMode === access && it.AttachmentMode === attachment);
}

/** Whether the node has a `per_alloc` volume of any index. `VolumeRule` checks the exact index at placement. */
function hasAnyOf(request: VolumeRequest, node: Node, namespace: string): boolean {
  const isOne = (name: string) => name.startsWith(`${request.Source}[`) && hasVolume(request, name, node, namespace);
  return Object.keys(node.HostVolumes).some(isOne);
}
