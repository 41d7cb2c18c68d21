// Faults of a disk that stays in use: it is full, slow or failing.
import type { DiskCall, FailDiskOptions, Impairment, SlowDiskOptions } from "../../disks/disks.ts";
import { formatDuration } from "../../duration.ts";
import { type ClusterProcess, onEach } from "../../process.ts";
import { type Applied, type Context, type Declaration, type Family, TARGET, type Targeted } from "../declaration.ts";

/** A fault of a disk that stays in use. */
export type ImpairmentFault =
  | Targeted<"fill-disk">
  | (Targeted<"slow-disk"> & SlowDiskOptions)
  | (Targeted<"fail-disk"> & FailDiskOptions);

const FULL = "full disk";

export const IMPAIRMENTS: Family<ImpairmentFault> = {
  "fill-disk": {
    ...impairing(FULL, () => ({ calls: ["allocate"] }), fillSizedDisks),
    summary: "Fill the disk, so that writes that need space fail with ENOSPC.",
    describe: ({ target }) => `Filled the disk of ${target}.`,
    limitation: ({ impairedDisks }, processes) =>
      impairedDisks || processes.length > 0 ? undefined : "fill-disk requires -lossy-disks for a Compose service",
    blocksWrites: true,
    worksWithDiskSize: true,
  },
  "slow-disk": {
    ...impairing("slow disk", ({ latencyMs, writes }) => ({ latencyMs, calls: writes ? ["sync", "write"] : ["sync"] })),
    summary: "Delay the disk's syncs, or all its writes.",
    parameters: [
      TARGET,
      { field: "latencyMs", flag: "latency", type: "latency", isRequired: true, help: "Delay to add to each call." },
      { field: "writes", flag: "writes", type: "switch", default: false, help: "Delay every write too." },
    ],
    describe: ({ target, latencyMs, writes }) =>
      `Delaying the ${writes ? "writes and " : ""}syncs of ${target} by ${formatDuration(latencyMs)}.`,
    sparesRegions: true,
    powerLoss: "during",
  },
  "fail-disk": {
    ...impairing("failing disk", (operation) => ({ ...operation, calls: failedCalls(operation) })),
    summary: "Fail the disk's syncs with EIO. Their data never reaches the disk.",
    parameters: [
      TARGET,
      { field: "writes", flag: "writes", type: "switch", default: false, help: "Fail writes instead of syncs." },
      { field: "reads", flag: "reads", type: "switch", default: false, help: "Fail reads instead of syncs." },
      {
        field: "files",
        flag: "files",
        type: "glob",
        help: "Affect only the files whose paths end like this. Default: all files; on a node, those of tasks.",
      },
      {
        field: "count",
        flag: "count",
        type: "count",
        draws: [undefined, 1],
        help: "Fail only the next N calls. Default: all, until the fault is undone.",
      },
    ],
    describe(operation) {
      const { target, count, files } = operation;
      const calls = failedCalls(operation)
        .map((it) => `${it}s`)
        .join(" and ");
      return `Failing ${count ? `${count} of ` : ""}the ${calls} of ${target}${files ? ` on ${files}` : ""}.`;
    },
    blocksWrites: true,
    sparesRegions: true,
    powerLoss: "after",
  },
};

function failedCalls({ writes, reads }: FailDiskOptions): DiskCall[] {
  if (reads) return writes ? ["write", "read"] : ["read"];
  return [writes ? "write" : "sync"];
}

function impairing<Op extends Targeted<string>>(
  effect: string,
  impairment: (operation: Op) => Impairment,
  afterChange?: (context: Context<Op>, fault: Applied<Op>) => Promise<void>,
): Omit<Declaration<Op>, "summary" | "describe"> {
  const apply: Declaration<Op>["apply"] = async (context, fault) => {
    const { impairedDisks, faults } = context;
    await impairedDisks?.add(fault.id, fault.operation.target, impairment(fault.operation));
    faults.add(fault);
    await afterChange?.(context, fault);
  };
  return {
    group: "Machines",
    scope: "processes",
    parameters: [TARGET],
    roles: ["nats", "server", "client"],
    takesServices: true,
    needsLossyDisks: true,
    impairsDisks: true,
    apply,
    fault: {
      effect,
      async undo(context, fault) {
        const { impairedDisks, faults, process, storesLog } = context;
        await impairedDisks?.refresh();
        const failures = impairment(fault.operation).latencyMs ? [] : (impairedDisks?.hitsOf(fault.id) ?? []);
        await impairedDisks?.remove(fault.id);
        faults.remove(fault.id);
        await afterChange?.(context, fault);
        const failed = failures.map(({ machine }) => machine);
        await onEach(fault.parts, (id) => revive(process(id), failed.includes(id) && storesLog(id)));
      },
      remainder: ({ impairedDisks }, fault) =>
        impairedDisks ? { ...fault, diskHits: impairedDisks.hitsOf(fault.id) } : fault,
      restore: apply,
    },
  };
}

/**
 * Restarts a process that the disk fault broke, as an operator would. That includes a running process that stores the
 * region's log, because it may reject all writes after a disk error.
 */
async function revive(process: ClusterProcess, hasLogFailed: boolean): Promise<void> {
  const isStuck = hasLogFailed && process.state === "running";
  if (isStuck) await process.stop();
  if (isStuck || process.state === "failed") await process.start();
}

/** With the `diskSizeMb` option, fills or frees the containers' size-limited disks to match the active faults. */
async function fillSizedDisks<Op>({ containers, process, faults }: Context<Op>, { parts }: Applied<Op>): Promise<void> {
  const isFull = (id: string): boolean => faults.withEffect(FULL).some((it) => it.parts.includes(id));
  if (containers?.diskSizeMb) await onEach(parts, (id) => process(id).setDiskFull?.(isFull(id)));
}
