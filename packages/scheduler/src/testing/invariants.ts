import { resolveTarget } from "@steppe/model";
import type { TaskGroup } from "@steppe/proto";
import type { AllocationView, JobView, StateView } from "@steppe/state";
import { operandOf } from "../feasible/operand.ts";

/** Describes each violation of the invariants that every state must meet. Independent of the scheduler's code. */
export function violations(view: StateView): string[] {
  return [
    ...[...view.nodes.slotOf.values()].flatMap((slot) => {
      const live = allocationsIn(view, slot).filter((it) => !it.terminal);
      return [...overCommitted(view, slot, live), ...clashes(view, slot, live), ...miscounted(view, slot)];
    }),
    ...[...view.jobs.byKey.values()].flatMap((job) => doubledNames(view, job)),
  ];
}

/**
 * Describes each placement of the newest entry that does not fit beside the allocations that were already stopping. A
 * placement may use only the room of allocations that it preempts, that its own evaluation can have stopped, or that its
 * job has replaced on that node.
 */
export function prematurePlacements(view: StateView): string[] {
  return [...view.nodes.slotOf.values()].flatMap((slot) => {
    const all = allocationsIn(view, slot);
    const fresh = all.filter((it) => it.CreateIndex === view.index && !it.terminal);
    if (fresh.length === 0) return [];
    const yieldsTo = (old: AllocationView, next: AllocationView) =>
      next.PreemptedAllocations.includes(old.ID) ||
      (old.JobID === next.JobID && view.allocations.get(old.NextAllocation)?.NodeID === old.NodeID) ||
      (old.JobID === next.JobID && old.AllocModifyIndex > (view.evaluations.get(next.EvalID)?.CreateIndex ?? 0));
    const stopping = all.filter(
      (it) =>
        it.terminal &&
        !it.clientTerminal &&
        it.AllocModifyIndex < view.index &&
        !fresh.some((next) => yieldsTo(it, next)),
    );
    return [
      ...overCommitted(view, slot, [...all.filter((it) => !it.terminal), ...stopping]),
      ...stopping.flatMap((it) => clashes(view, slot, [it, ...fresh])),
    ].map((it) => `beside stopping allocations, ${it}`);
  });
}

const allocationsIn = ({ nodes }: StateView, slot: number): AllocationView[] => [...(nodes.allocations[slot] ?? [])];

function usage({ nodes }: StateView, slot: number, allocations: readonly AllocationView[]) {
  const { CpuShares = 0, TotalCpuCores = 1 } = nodes.nodes[slot]?.NodeResources?.Cpu ?? {};
  const sum = { cpu: 0, memory: 0, disk: 0, ports: 0 };
  for (const { Ask, Claims } of allocations) {
    sum.cpu += Ask.cpu + Ask.cores * Math.floor(CpuShares / TotalCpuCores);
    sum.memory += Ask.memoryMb;
    sum.disk += Ask.diskMb;
    sum.ports += Claims?.Ports.length ?? 0;
  }
  return sum;
}

function overCommitted(view: StateView, slot: number, allocations: readonly AllocationView[]): string[] {
  const { nodes } = view;
  const sum = usage(view, slot, allocations);
  return (["cpu", "memory", "disk"] as const)
    .filter((it) => sum[it] > (nodes[it][slot] ?? 0))
    .map((it) => `node ${nodes.ids[slot]} has ${sum[it]} of ${nodes[it][slot]} ${it} taken`);
}

/** Compares the node's columns of usage with the sums over the allocations that should count. */
function miscounted(view: StateView, slot: number): string[] {
  const { usedCpu, usedMemory, usedDisk, portsHeld, ids } = view.nodes;
  const holders = allocationsIn(view, slot).filter((it) => !it.clientTerminal);
  const sums = Object.values(usage(view, slot, holders)).join();
  const counted = [usedCpu, usedMemory, usedDisk, portsHeld].map((column) => column[slot]).join();
  return counted === sums ? [] : [`node ${ids[slot]} counts ${counted} as used, and its allocations hold ${sums}`];
}

/** Finds ports, devices and cores that two allocations hold, and claims that differ in number from the request. */
function clashes({ nodes }: StateView, slot: number, allocations: readonly AllocationView[]): string[] {
  const found: string[] = [];
  const seen = new Set<string>();
  for (const allocation of allocations) {
    const { ports, devices, cores } = claimed(allocation);
    const asked = allocation.Job.TaskGroups.find(({ Name }) => Name === allocation.TaskGroup);
    if (ports.length !== portsAsked(asked)) found.push(`${allocation.Name} has ${ports.length} ports`);
    if (devices.length !== devicesAsked(asked)) found.push(`${allocation.Name} has ${devices.length} devices`);
    if (cores.length !== coresAsked(asked)) found.push(`${allocation.Name} has ${cores.length} cores`);
    for (const thing of [...ports, ...devices, ...cores]) {
      if (seen.has(thing)) found.push(`node ${nodes.ids[slot]}: ${thing} is given twice`);
      seen.add(thing);
    }
  }
  return found;
}

function claimed({ Claims }: AllocationView): { ports: string[]; devices: string[]; cores: string[] } {
  const ports = (Claims?.Ports ?? []).map((port, i) => `port ${Claims?.HostIPs[i]}:${port}`);
  const devices = (Claims?.Devices ?? []).flatMap(({ Name, DeviceIDs }) => DeviceIDs.map((it) => `${Name} ${it}`));
  return { ports, devices, cores: (Claims?.Cores ?? []).map((core) => `core ${core}`) };
}

const coresAsked = (group: TaskGroup | undefined): number =>
  (group?.Tasks ?? []).reduce((sum, it) => sum + (it.Resources?.Cores ?? 0), 0);

const portsAsked = (group: TaskGroup | undefined): number =>
  (group?.Networks ?? []).reduce((sum, it) => sum + it.ReservedPorts.length + it.DynamicPorts.length, 0);

const devicesAsked = (group: TaskGroup | undefined): number =>
  (group?.Tasks ?? []).flatMap((it) => it.Resources?.Devices ?? []).reduce((sum, { Count }) => sum + (Count ?? 1), 0);

/** Finds duplicate allocation names. A canary may share the name of the allocation that it will replace. */
function doubledNames(view: StateView, { job, allocations }: JobView): string[] {
  const latest = view.deployments.latest(job.Namespace, job.ID)?.deployment;
  const canaries = new Set(Object.values(latest?.TaskGroups ?? {}).flatMap(({ PlacedCanaries }) => PlacedCanaries));
  const seen = new Set<string>();
  const found: string[] = [];
  for (const allocation of allocations) {
    // An allocation on a disconnected node may have passed its name to a replacement.
    if (!allocation.holdsName) continue;
    const isCanary = canaries.has(allocation.ID) || allocation.DeploymentStatus?.Canary === true;
    const own = isCanary ? `canary ${allocation.Name} of ${allocation.DeploymentID}` : allocation.Name;
    const name = job.Type === "system" || job.Type === "sysbatch" ? `${allocation.Name} on ${allocation.NodeID}` : own;
    if (seen.has(name)) found.push(`${name} is there twice`);
    seen.add(name);
  }
  return found;
}

/** The job-level constraints that a newly placed allocation violates. */
export function brokenConstraints(view: StateView, allocation: AllocationView): string[] {
  const node = view.nodes.get(allocation.NodeID);
  if (node === undefined) return [`${allocation.Name} is on a node that is gone`];
  if (node.Status !== "ready" || node.SchedulingEligibility !== "eligible")
    return [`${allocation.Name} on an unusable node`];
  const siblings = [...(view.jobs.get(allocation.Namespace, allocation.JobID)?.allocations ?? [])].filter(
    (it) => !it.terminal,
  );
  return allocation.Job.Constraints.filter(({ LTarget, Operand, RTarget }) => {
    if (Operand === "distinct_hosts") return siblings.filter(({ NodeID }) => NodeID === allocation.NodeID).length > 1;
    const value = resolveTarget(LTarget, node);
    if (Operand === "distinct_property") {
      const alike = siblings.filter(({ NodeID }) => {
        const other = view.nodes.get(NodeID);
        return other !== undefined && resolveTarget(LTarget, other) === value;
      });
      return value === undefined || alike.length > Number(RTarget || 1);
    }
    return operandOf(Operand)?.(value, resolveTarget(RTarget, node)) !== true;
  }).map(({ LTarget, Operand, RTarget }) => `${allocation.Name} breaks ${LTarget} ${Operand} ${RTarget}`);
}
