/**
 * The situations that the checks exist for. A check passes for nothing if no run gets there, so each run counts what it
 * observes, and a batch of runs fails if a count is 0. A fault that was only planned does not count.
 */

const IN_ANY_RUN = ["repeated write", "new term", "lost response to a client"] as const;

export const SITUATIONS = {
  workload: [
    ...IN_ANY_RUN,
    "lost response to a region",
    "lost acknowledgement",
    "stale optimistic read",
    "rejected plan",
    "snapshot load",
    "log rebuild",
    "torn write",
    "slow journal sync",
    "slow log sync",
    "write beside a wrong clock",
  ],
  failover: [...IN_ANY_RUN, "unreachable region", "takeover", "failback", "drained region", "failed deployment"],
  singleton: [
    ...IN_ANY_RUN,
    "unreachable region",
    "new holder",
    "lease lost by a node",
    "periodic launch",
    "slow journal sync",
    "slow log sync",
    "lost response to a region",
  ],
} as const;

export type Simulation = keyof typeof SITUATIONS;
export type Situation = (typeof SITUATIONS)[Simulation][number];
/** How often each situation occurred in one run. */
export type Reached = Partial<Record<Situation, number>>;
export type Reach = (situation: Situation) => void;

/** The situations that none of the runs reached. */
export function unreached(simulation: Simulation, runs: readonly Reached[]): Situation[] {
  return SITUATIONS[simulation].filter((situation) => !runs.some((reached) => reached[situation]));
}

/** A table of how often each situation occurred, and in how many of the runs. */
export function describeReached(simulation: Simulation, runs: readonly Reached[]): string {
  const rows = SITUATIONS[simulation].map((situation) => {
    const counts = runs.flatMap((reached) => reached[situation] ?? []);
    const sum = counts.reduce((a, b) => a + b, 0);
    return `  ${situation.padEnd(27)}${String(sum).padStart(7)} times in ${counts.length}`;
  });
  return [`situations reached in ${runs.length} runs:`, ...rows].join("\n");
}
