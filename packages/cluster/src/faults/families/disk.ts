// Faults that lose or corrupt a machine's stored data.
import type { Corruption, PowerLossOptions } from "../../disks/disks.ts";
import { onEach } from "../../process.ts";
import { type Family, TARGET, type Targeted } from "../declaration.ts";
import { crashing } from "./machine.ts";
import { actionOnProcesses, DOWN } from "./process.ts";

/** A fault of a machine's disk, or `sync`, which protects all earlier writes from a power loss. */
export type DiskFault =
  | (Targeted<"power-loss"> & PowerLossOptions)
  | (Targeted<"corrupt"> & Corruption)
  | Targeted<"sync">;

const BITS_MAX = 100_000;

export const DISK_FAULTS: Family<DiskFault> = {
  "power-loss": {
    ...crashing(),
    isSilent: true,
    summary: "Crash the machine, and lose what was not synced to its disk.",
    parameters: [
      TARGET,
      {
        field: "seed",
        flag: "seed",
        type: "count",
        help: "Let some unsynced data survive or be torn, as this seed decides. Default: all of it is lost.",
      },
      {
        field: "ext4",
        flag: "ext4",
        type: "switch",
        help: "Let a sync also keep the earlier creations, renames and removals of other files, as ext4 does.",
      },
    ],
    describe: ({ target }) => `Cut the power of ${target}.`,
    needsLossyDisks: true,
    diskChange: (operation) => operation,
  },
  corrupt: {
    ...actionOnProcesses((processes) =>
      onEach(processes, async (it) => {
        if ((await it.tasks()).length > 0)
          throw new Error(`cannot corrupt ${it.id}: its tasks still run, so crash it first`);
      }),
    ),
    group: "Machines",
    summary: "Flip bits in one file of each machine, or truncate it. The target must be stopped or crashed first.",
    parameters: [
      TARGET,
      {
        field: "files",
        flag: "files",
        type: "glob",
        help: "Choose among the files whose paths end like this. Default: all files; on a node, those of tasks.",
      },
      { field: "bits", flag: "bits", type: "count", default: 1, help: "How many bits to flip." },
      { field: "truncate", flag: "truncate", type: "switch", default: false, help: "Cut the file short instead." },
      { field: "seed", flag: "seed", type: "count", default: 1, help: "Chooses the file, and the place in it." },
    ],
    describe: ({ target }) => `Corrupted a file of ${target}.`,
    mistake: ({ bits = 1 }) => (bits > BITS_MAX ? `corrupt flips at most ${BITS_MAX} bits` : undefined),
    states: DOWN,
    reachesTasks: true,
    takesServices: true,
    isDestructive: true,
    sparesRegions: true,
    diskChange: (operation) => operation,
  },
  sync: {
    ...actionOnProcesses(async () => {}),
    group: "Machines",
    summary: "Sync all that was written to the machine's disk, so that a power loss cannot take it.",
    describe: ({ target }) => `Synced the disks of ${target}.`,
    takesServices: true,
    needsLossyDisks: true,
    diskChange: () => ({ kind: "sync" }),
  },
};
