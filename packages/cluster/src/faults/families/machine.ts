// Faults of the machine that a process runs on: its power, its disk and its clock.
import { formatDuration } from "../../duration.ts";
import { onEach } from "../../process.ts";
import { type Declaration, type Family, TARGET, type Targeted } from "../declaration.ts";
import { actionOnProcesses, DOWN, faultOnProcesses, STALLS, TAKES_DOWN } from "./process.ts";

/** A fault of the machine that a process runs on. */
export type MachineFault = Targeted<"crash" | "freeze" | "wipe"> | (Targeted<"clock"> & { readonly offsetMs: number });

export const MACHINE_FAULTS: Family<MachineFault> = {
  crash: {
    ...crashing(),
    summary: "Simulate a machine crash: kill the process, its tasks and joined containers. Data on disk is kept.",
    describe: ({ target }) => `Crashed ${target}.`,
    isRandomByDefault: true,
  },
  freeze: {
    ...faultOnProcesses(STALLS, (processes) => onEach(processes, (it) => it.freeze())),
    group: "Machines",
    summary: "Simulate a hung machine: suspend the process, its tasks and joined containers.",
    describe: ({ target }) => `Froze ${target}.`,
    states: ["running", "paused", "stopped", "killed", "failed"],
    leavesState: "frozen",
    outage: "frozen",
    isInstant: true,
    takesServices: true,
    reachesTasks: true,
    isRandomByDefault: true,
  },
  wipe: {
    ...actionOnProcesses((processes) => onEach(processes, (it) => it.wipe())),
    group: "Machines",
    summary: "Delete all data on disk. The target must be stopped, killed or crashed first.",
    describe: ({ target }) => `Deleted the data of ${target}.`,
    states: DOWN,
    reachesTasks: true,
    isDestructive: true,
    diskChange: () => ({ kind: "remount" }),
  },
  clock: {
    ...faultOnProcesses({ name: "clock", revert: (it) => it.setClock?.(0) }, (processes, { offsetMs }) =>
      onEach(processes, (it) => it.setClock?.(offsetMs)),
    ),
    group: "Machines",
    summary: "Shift the wall clock. Containers only.",
    parameters: [
      TARGET,
      {
        field: "offsetMs",
        flag: "offset",
        type: "offset",
        isRequired: true,
        help: "Offset from the real time. A negative value, such as -90s, sets the clock back.",
      },
    ],
    describe: ({ target, offsetMs }) =>
      `Set the clock of ${target} ${formatDuration(Math.abs(offsetMs))} ${offsetMs < 0 ? "behind" : "ahead"}.`,
    roles: ["server", "worker", "client"],
    needsContainers: true,
  },
};

/** The part of the declaration that `crash` and `power-loss` share. */
export function crashing<Op>(): Omit<Declaration<Op>, "summary" | "describe"> {
  return {
    ...faultOnProcesses(TAKES_DOWN, (processes) => onEach(processes, (it) => it.crash())),
    group: "Machines",
    leavesState: "crashed",
    outage: "crashed",
    isInstant: true,
    takesServices: true,
    reachesTasks: true,
  };
}
