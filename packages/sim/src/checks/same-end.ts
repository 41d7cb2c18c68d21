// After a job update that failed, was held back or rejected, or fits no node, a later fault must leave the job as it
// would have without that update. The run is repeated without the update, so this check needs no model of the failover
// logic, and no operator repairs anything.
import type { Plan, RunResult } from "../run.ts";
import type { Failure } from "../world/world.ts";

/** Two summaries of the job's instances: just before the faults are healed, and once the regions have settled. */
export type Ends = readonly [during: string, after: string];

/** Marks the commands that submit or fail the job update. The control run, a repeat for comparison, omits them. */
export interface OfUpdate {
  readonly isOfUpdate?: true;
}

export function hasUpdate({ commands }: { readonly commands: readonly OfUpdate[] }): boolean {
  return commands.some(({ isOfUpdate }) => isOfUpdate);
}

/**
 * Returns the plan of the control run, which omits the job update, or undefined if no command is marked `isOfUpdate`.
 */
export function withoutUpdate(plan: Plan): Plan | undefined {
  for (const kind of ["failover", "singleton"] as const) {
    const { commands = [], ...scenario } = plan[kind] ?? {};
    if (hasUpdate({ commands }))
      return { ...plan, [kind]: { ...scenario, commands: commands.filter((it) => !it.isOfUpdate) } };
  }
  return undefined;
}

export function differences({ ends, tookMs: atMs }: RunResult, control: RunResult): Failure[] {
  return ["during the fault", "after the fault"].flatMap((when, n) => {
    const [has, owed] = [ends?.[n], control.ends?.[n]];
    return has === owed ? [] : { check: "same end", atMs, text: `${when}: ${has}; without the update: ${owed}` };
  });
}
