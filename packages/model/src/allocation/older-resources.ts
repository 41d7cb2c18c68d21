// What an allocation got, in the form that clients knew before AllocatedResources. Today's CLI still shows tasks by it.
import type { AllocatedResources, AllocatedTaskResources, NetworkResource, Resources } from "@steppe/proto";

export interface OlderResources {
  /** All of it. */
  readonly Resources: Resources;
  readonly TaskResources: { readonly [task: string]: Resources };
  readonly SharedResources: Resources;
}

export function olderResources({ Tasks, Shared }: AllocatedResources): OlderResources {
  const tasks = Object.entries(Tasks).map(([name, task]) => [name, resourcesOf([task])] as const);
  const { DiskMB = 0, Networks = [] } = Shared ?? {};
  return {
    Resources: resourcesOf(Object.values(Tasks), DiskMB, Networks),
    TaskResources: Object.fromEntries(tasks),
    SharedResources: resourcesOf([], DiskMB, Networks),
  };
}

function resourcesOf(
  tasks: readonly AllocatedTaskResources[],
  DiskMB = 0,
  shared: readonly NetworkResource[] = [],
): Resources {
  const sum = (of: (task: AllocatedTaskResources) => number | undefined) =>
    tasks.reduce((all, it) => all + (of(it) ?? 0), 0);
  return {
    CPU: sum(({ Cpu }) => Cpu?.CpuShares),
    Cores: sum(({ Cpu }) => Cpu?.ReservedCores.length),
    MemoryMB: sum(({ Memory }) => Memory?.MemoryMB),
    MemoryMaxMB: sum(({ Memory }) => Memory?.MemoryMaxMB),
    DiskMB,
    IOPS: 0,
    SecretsMB: 0,
    Networks: [...tasks.flatMap(({ Networks }) => Networks), ...shared],
    Devices: [],
    NUMA: undefined,
  };
}
