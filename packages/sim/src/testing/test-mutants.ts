import { expect, test } from "vitest";
import { MUTANTS } from "../mutants/list.ts";
import { describeRate, detect, recordedRates, seedsToDefend } from "../mutants/rates.ts";
import type { Player } from "../pool.ts";
import { run } from "../run.ts";
import { REAL_PARTS } from "../world/parts.ts";
import { resultOf } from "./expect-run.ts";

/** Shares compiled code and runs of the real code with the other tests. It frees no memory, so it suits few runs. */
export const THIS_PROCESS: Player = {
  run: ({ plan, mutant }) =>
    mutant === undefined ? resultOf(plan) : run(plan, { parts: { ...REAL_PARTS, ...MUTANTS.get(mutant)?.parts } }),
};

/** Declares a test for each mutant: it must be caught as often as recorded, or `catchesMax` times if that is fewer. */
export function testMutants(
  player: Player,
  names: readonly string[],
  catchesMax: number = Number.POSITIVE_INFINITY,
): void {
  const rates = recordedRates();
  test.each(names)("simulator: the checks notice that %s", async (name) => {
    const [recorded, mutant] = [rates.get(name), MUTANTS.get(name)];
    if (recorded === undefined || mutant === undefined) return expect.unreachable("run `npm run sim -- --mutants`");
    const catches = Math.min(recorded.caughtIn.length, catchesMax);
    const rate = await detect(player, name, seedsToDefend(recorded), catches);
    const decay = `caught in ${describeRate(rate)} seeds; the record is ${describeRate(recorded)}`;
    expect(rate.caughtIn, decay).toHaveLength(catches);
    // The control: the failure is the mutant's only if the real code passes the same plan.
    const { failures, report } = await player.run({ plan: mutant.plan(rate.caughtIn[0] as number) });
    expect(failures, report).toEqual([]);
  });
}
