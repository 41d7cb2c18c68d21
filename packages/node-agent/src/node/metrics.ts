// The gauges of a node and its tasks, with the names and labels that dashboards and the autoscaler know from Nomad.
import { own, sum } from "@steppe/model";
import type { Node } from "@steppe/proto";
import type { AllocRunner } from "../alloc/runner.ts";
import type { HostStats } from "../requests/host-stats.ts";

type Labels = Readonly<Record<string, string>>;

export interface NodeGauge {
  readonly name: string;
  readonly value: number;
  readonly labels: Labels;
}

const MIB = 2 ** 20;

function gauges(prefix: string, labels: Labels, values: Readonly<Record<string, number>>): NodeGauge[] {
  return Object.entries(values).map(([name, value]) => ({ name: `nomad.client.${prefix}${name}`, value, labels }));
}

export function nodeGauges(node: Node, host: HostStats, runners: readonly AllocRunner[]): NodeGauge[] {
  const labels = {
    node_id: node.ID,
    datacenter: node.Datacenter,
    node_class: node.NodeClass || "none",
    node_pool: node.NodePool,
    node_status: node.Status,
    node_scheduling_eligibility: node.SchedulingEligibility,
  };
  const { Total: total, Available: available, Used: used, Free: free } = host.Memory;
  return [
    ...gauges("", labels, { uptime: host.Uptime }),
    ...gauges("host.memory.", labels, { total, available, used, free }),
    ...host.CPU.flatMap(({ CPU: cpu, User: user, System: system, Idle: idle, TotalPercent, TotalTicks }) => {
      const totals = { total: TotalPercent, total_percent: TotalPercent, total_ticks: TotalTicks };
      return gauges("host.cpu.", { ...labels, cpu }, { user, system, idle, ...totals });
    }),
    ...host.DiskStats.flatMap(({ Device: disk, Size: size, Used: used, Available: available, ...it }) => {
      const shares = { used_percent: it.UsedPercent, inodes_percent: it.InodesUsedPercent };
      return gauges("host.disk.", { ...labels, disk }, { size, used, available, ...shares });
    }),
    ...allocationGauges(node, runners, labels),
  ];
}

function allocationGauges(node: Node, runners: readonly AllocRunner[], labels: Labels): NodeGauge[] {
  const live = runners.filter(({ terminal }) => !terminal);
  const resources = live.flatMap((runner) => runner.tasks().map((task) => task.resources));
  const cpu = sum(resources.map((it) => it.cpuMhz));
  const memory = sum(resources.map((it) => it.memoryMb));
  const disk = sum(live.map(({ group }) => group.EphemeralDisk?.SizeMB ?? 0));
  const max_memory = sum(resources.map((it) => Math.max(it.memoryMb, it.memoryMaxMb)));
  const { NodeResources: all, ReservedResources: reserved } = node;
  const waits = (reason: AllocRunner["waitsFor"]) => live.filter(({ waitsFor }) => waitsFor === reason).length;
  const running = live.filter(({ clientStatus }) => clientStatus === "running").length;
  const states = runners.flatMap((runner) => runner.tasks().map(({ state }) => state));
  const tasks = (state: string) => states.filter((it) => it === state).length;
  return [
    ...gauges("allocated.", labels, { cpu, memory, max_memory, disk }),
    ...gauges("unallocated.", labels, {
      cpu: (all?.Cpu?.CpuShares ?? 0) - (reserved?.Cpu?.CpuShares ?? 0) - cpu,
      memory: (all?.Memory?.MemoryMB ?? 0) - (reserved?.Memory?.MemoryMB ?? 0) - memory,
      disk: (all?.Disk?.DiskMB ?? 0) - (reserved?.Disk?.DiskMB ?? 0) - disk,
    }),
    ...gauges("allocations.", labels, {
      running,
      blocked: waits("lease") + waits("previous") + waits("room"),
      migrating: waits("disk"),
      pending: waits(undefined) - running,
      terminal: runners.length - live.length,
    }),
    ...gauges("tasks.", labels, { pending: tasks("pending"), running: tasks("running"), dead: tasks("dead") }),
  ];
}

/** Queries the driver of each running task for its resource usage. */
export async function taskGauges(runner: AllocRunner): Promise<NodeGauge[]> {
  const { job, assigned } = runner;
  const { Tasks } = await runner.requests.stats("");
  const [, kind, launch] = /\/(dispatch|periodic)-(.+)$/.exec(job.Name) ?? [];
  const ofParent = job.ParentID === "" ? {} : { parent_id: job.ParentID, ...(launch && { [`${kind}_id`]: launch }) };
  return runner.tasks().flatMap(({ name: task, state, resources }) => {
    const usage = state === "running" ? own(Tasks, task)?.ResourceUsage : undefined;
    if (usage === undefined) return [];
    const { MemoryStats, CpuStats } = usage;
    const place = { job: job.Name, task_group: assigned.TaskGroup, alloc_id: assigned.ID, task };
    return gauges(
      "allocs.",
      { ...place, namespace: assigned.Namespace, ...ofParent },
      {
        "memory.rss": MemoryStats.RSS,
        "memory.usage": MemoryStats.Usage,
        "memory.allocated": resources.memoryMb * MIB,
        ...(resources.memoryMaxMb > 0 && { "memory.max_allocated": resources.memoryMaxMb * MIB }),
        "cpu.total_percent": CpuStats.Percent,
        "cpu.system": CpuStats.SystemMode,
        "cpu.user": CpuStats.UserMode,
        "cpu.total_ticks": CpuStats.TotalTicks,
        "cpu.allocated": resources.cpuMhz,
      },
    );
  });
}
