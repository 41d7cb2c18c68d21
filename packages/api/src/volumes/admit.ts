// Checks a volume as it was submitted, fills in its defaults, and chooses its node. Pure.
import { multiError, own, quote, SteppeError, validateConstraints } from "@steppe/model";
import { Constraint, type HostVolume, type Node } from "@steppe/proto";
import { constraintCheck } from "@steppe/scheduler";
import type { StateView } from "@steppe/state";
import { findVolume, usersOf } from "./find.ts";

const ATTACHMENT_MODES = ["file-system", "block-device"];
const ACCESS_MODES = ["reader-only", "writer", "single-writer", "multi-writer"].map((it) => `single-node-${it}`);
const DEFAULT_CAPABILITY = { AttachmentMode: "file-system", AccessMode: "single-node-writer" };

/** Throws `refused` with Nomad's error messages. */
export function admitVolume(
  action: "create" | "register",
  given: HostVolume,
  view: StateView,
  { newId, now }: { readonly newId: string; readonly now: number },
): HostVolume {
  if (action === "register" && given.NodeID === "") throw refusal("cannot register volume: node ID is required");
  if (action === "register" && given.HostPath === "") throw refusal("cannot register volume: host path is required");
  refuseAny("volume validation failed", problemsOf(given));
  if (view.namespaces.get(given.Namespace) === undefined) {
    throw refusal(`volume validation failed: no such namespace ${quote(given.Namespace)}`);
  }
  const existing = findVolume(view, given.Namespace, given.ID || newId);
  if (existing === undefined && given.ID !== "")
    throw refusal(`cannot update volume ${quote(given.ID)}: volume does not exist`);
  if (existing !== undefined)
    refuseAny(`validating volume ${quote(existing.ID)} update failed`, conflictsOf(given, existing, view));
  const volume: HostVolume = {
    ...given,
    ID: existing?.ID ?? newId,
    PluginID: given.PluginID || (existing?.PluginID ?? (action === "create" ? "mkdir" : "")),
    NodeID: existing?.NodeID ?? given.NodeID,
    Constraints: existing?.Constraints ?? given.Constraints,
    RequestedCapabilities: given.RequestedCapabilities.length > 0 ? given.RequestedCapabilities : [DEFAULT_CAPABILITY],
    CreateIndex: existing?.CreateIndex ?? view.index,
    CreateTime: existing?.CreateTime ?? now,
    ModifyTime: now,
    Allocations: [],
  };
  const { ID: NodeID, NodePool } = volume.NodeID === "" ? chooseNode(volume, view) : namedNode(volume, view);
  return { ...volume, NodeID, NodePool };
}

function problemsOf(volume: HostVolume): string[] {
  const { Name, RequestedCapacityMinBytes: least, RequestedCapacityMaxBytes: most } = volume;
  const problems = Name === "" ? ["missing name"] : [];
  if (most < least) problems.push(`capacity_max (${most}) must be larger than capacity_min (${least})`);
  for (const { AttachmentMode, AccessMode } of volume.RequestedCapabilities) {
    if (!ATTACHMENT_MODES.includes(AttachmentMode)) problems.push(`invalid attachment mode: ${quote(AttachmentMode)}`);
    else if (!ACCESS_MODES.includes(AccessMode)) problems.push(`invalid access mode: ${quote(AccessMode)}`);
  }
  for (const { Operand } of volume.Constraints.filter((it) => it.Operand.startsWith("distinct_"))) {
    problems.push(`invalid constraint ${Operand}: host volumes of the same name are always on distinct hosts`);
  }
  return [...problems, ...validateConstraints(volume.Constraints)];
}

function conflictsOf(given: HostVolume, existing: HostVolume, view: StateView): string[] {
  const users = usersOf(view, existing).map(({ ID }) => ID);
  const problems = users.length === 0 ? [] : [`cannot update a volume in use: claimed by allocs (${users.join(", ")})`];
  if (given.NodeID !== "" && given.NodeID !== existing.NodeID) problems.push("node ID cannot be updated");
  if (given.NodePool !== "" && given.NodePool !== existing.NodePool) problems.push("node pool cannot be updated");
  const most = given.RequestedCapacityMaxBytes;
  if (most > 0 && most < existing.CapacityBytes) {
    problems.push(
      `capacity_max (${most}) cannot be less than existing provisioned capacity (${existing.CapacityBytes})`,
    );
  }
  return problems;
}

function namedNode({ NodeID, NodePool }: HostVolume, { nodes }: StateView): Node {
  const node = nodes.get(NodeID);
  if (node === undefined) throw refusal(`node ${quote(NodeID)} does not exist`);
  if (NodePool !== "" && NodePool !== node.NodePool)
    throw refusal(`node ID ${quote(NodeID)} is not in pool ${quote(NodePool)}`);
  return node;
}

/** Chooses the feasible node that has the fewest dynamic volumes. */
function chooseNode({ Name, NodePool, PluginID, Constraints }: HostVolume, { nodes }: StateView): Node {
  const hasPlugin = Constraint.create({
    LTarget: `\${attr.plugins.host_volume.${PluginID}.version}`,
    Operand: "is_set",
  });
  const checks = [hasPlugin, ...Constraints].map(constraintCheck);
  const inPool = nodes.nodes.flatMap((it) => (it && ["", "all", it.NodePool].includes(NodePool) ? it : []));
  const without = inPool.filter((it) => own(it.HostVolumes, Name) === undefined);
  const fitting = without.filter((it) => it.Status === "ready" && checks.every((check) => check.accepts(it)));
  const [best] = fitting.sort((a, b) => a.DynamicVolumes.length - b.DynamicVolumes.length);
  if (best !== undefined) return best;
  const counts = `${inPool.length - without.length} nodes had existing volume, ${without.length} nodes were infeasible`;
  throw refusal(`could not place volume ${quote(Name)}: no node meets constraints: ${counts}`);
}

function refuseAny(what: string, problems: readonly string[]): void {
  if (problems.length > 0) throw refusal(`${what}: ${problems.length === 1 ? problems[0] : multiError(problems)}`);
}

function refusal(message: string): SteppeError {
  return new SteppeError("refused", message);
}
