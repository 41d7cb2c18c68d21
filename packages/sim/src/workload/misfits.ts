// The ways in which a job version can fit no node.
import type { Task } from "@steppe/proto";

export const MISFITS = ["misspelt constraint", "too much memory"] as const;
export type Misfit = (typeof MISFITS)[number];

/** A task's constraints and resources. No node satisfies them if `flaw` is one of `MISFITS`. */
export function demandsOf(
  flaw: string,
  CPU: number,
): Pick<Task, "Constraints"> & { Resources: { CPU: number; MemoryMB: number } } {
  return {
    Constraints:
      flaw === "misspelt constraint" ? [{ LTarget: `\${attr.kernel.name}`, Operand: "=", RTarget: "linxu" }] : [],
    Resources: { CPU, MemoryMB: flaw === "too much memory" ? 1_000_000 : 64 },
  };
}
