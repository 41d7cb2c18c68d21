// Operations that end faults.
import { onEach } from "../../process.ts";
import type { Family, Scope, Targeted } from "../declaration.ts";
import { actionOnProcesses, STALLED, stopInOrder } from "./process.ts";

/** An operation that ends faults. */
export type Recovery =
  | Targeted<"restart" | "resume">
  | { readonly kind: "heal" }
  | { readonly kind: "undo"; readonly id: number };

const HEALED: readonly Scope[] = ["links", "requests"];

export const RECOVERIES: Family<Recovery> = {
  restart: {
    ...actionOnProcesses(async (processes) => {
      await stopInOrder(processes);
      await onEach(processes, (it) => it.start());
    }),
    group: "Recovery",
    summary: "Stop the target if it is running, then start it with its existing data.",
    describe: ({ target }) => `Restarted ${target}.`,
    leavesState: "running",
    takesServices: true,
    stopsServices: true,
  },
  resume: {
    ...actionOnProcesses((processes) => onEach(processes, (it) => it.resume())),
    group: "Recovery",
    summary: "Resume a paused or frozen target.",
    describe: ({ target }) => `Resumed ${target}.`,
    states: STALLED,
    leavesState: "running",
    takesServices: true,
  },
  heal: {
    group: "Recovery",
    summary: "Undo all network and HTTP API faults.",
    parameters: [],
    describe: () => "Removed all network and API faults.",
    scope: "faults",
    undoes: HEALED,
    apply: ({ faults }) => faults.undoAll(HEALED),
  },
  undo: {
    group: "Recovery",
    summary: "Undo one fault, and leave the others active. The command needs an ID only if several are active.",
    parameters: [{ field: "id", type: "count", isRequired: true, help: "The fault's ID, as listed by `status`." }],
    describe: ({ id }) => `Undid fault ${id}.`,
    scope: "faults",
    undoesFault: ({ id }) => id,
    check: ({ faults }, { id }) => void faults.get(id),
    apply: ({ faults }, { operation }) => faults.undo(operation.id),
  },
};
